package containerd

import (
	"cmp"
	"path"
	"slices"
	"strconv"
	"strings"

	"ksim/sim/node/containerd/images"
)

// Models what a container's server serves: the ports and pages defined by its image and its annotation. If ksim knows
// neither, or the pod replaces the server's configuration, the server responds to every path on the ports that the pod
// declares. Leaves out: HTTP methods other than GET, TLS, and server logs.

// serverSpec describes the ports and paths that a container's server serves. Probes, Services and commands all use it.
type serverSpec struct {
	images.Features
	imageProfile     *images.Profile // the image table entry; empty if the container runs a different program
	argv             []string
	documentRoot     string // the document root; "" if the server serves no files
	servesAnyPath    bool   // the server's paths are unknown, so it responds to all of them
	listensOnAnyPort bool
	httpHandler      func(port int, path string) *HTTPPage // see SetHTTPHandler
}

// serverSpec returns what the container serves, computing it on first use.
func (c *Container) serverSpec() *serverSpec {
	if c.cachedServerSpec == nil {
		c.cachedServerSpec = c.serverSpecFor(c.Argv)
	}
	return c.cachedServerSpec
}

// serverSpecFor determines what the given command would serve in the container.
func (c *Container) serverSpecFor(argv []string) *serverSpec {
	o := &serverSpec{imageProfile: &images.Profile{}, argv: argv}
	image := images.Find(c.Image, argv)
	described := c.Behavior.ExtraImageFeatures
	switch {
	case len(argv) > 0 && isNetcatListener(argv):
		o.URLPaths = []string{"/*"}
		for _, word := range argv {
			if port, err := strconv.Atoi(word); err == nil {
				o.TCPPorts = append(o.TCPPorts, port)
			}
		}
	case image.Profile == nil || !c.runsImageDefaultServer(image, argv):
		o.servesAnyPath = described == nil
	default:
		o.imageProfile, o.Features = image.Profile, image.Features
		o.documentRoot = cmp.Or(c.flagOrEnvValue(argv, image.DocumentRootFlagsAndVars...), image.DocumentRoot)
		address := c.flagOrEnvValue(argv, image.PortFlagsAndVars...)
		if port, err := strconv.Atoi(address[strings.LastIndex(address, ":")+1:]); err == nil {
			o.TCPPorts = []int{port}
		}
		o.servesAnyPath = described == nil && (c.Behavior.AssumedToWork || image.PortsDependOnArgs || c.hasCustomConfig(image.Profile))
	}
	if described != nil {
		o.TCPPorts, o.UDPPorts = slices.Concat(o.TCPPorts, described.TCPPorts), slices.Concat(o.UDPPorts, described.UDPPorts)
		o.URLPaths = slices.Concat(o.URLPaths, described.URLPaths)
	}
	if o.servesAnyPath || described != nil && len(o.TCPPorts)+len(o.UDPPorts) == 0 {
		o.TCPPorts, o.UDPPorts = slices.Concat(o.TCPPorts, c.Ports, c.ProbedPorts), slices.Concat(o.UDPPorts, c.UDPPorts)
		o.listensOnAnyPort = len(c.Ports)+len(c.UDPPorts) == 0 // a pod does not have to declare its ports
	}
	return o
}

// runsImageDefaultServer reports whether a command starts the server that the image table describes.
func (c *Container) runsImageDefaultServer(image images.Image, argv []string) bool {
	if len(argv) > 0 && images.ContainsProgram(image.ServerPrograms, argv[0]) {
		return true
	}
	return c.shellProcess == nil && !image.HasShell && c.usesEntrypoint()
}

// usesEntrypoint reports whether the container runs its image's default entrypoint, with or without arguments.
func (c *Container) usesEntrypoint() bool {
	return len(c.Argv) == 0 || strings.HasPrefix(c.Argv[0], "-") || c.ArgvOmitsCommand && (c.image.Profile == nil || !c.image.HasShell)
}

// hasCustomConfig reports whether the pod gives a known server its own configuration, which ksim does not parse.
func (c *Container) hasCustomConfig(e *images.Profile) bool {
	command := strings.Join(c.Argv, " ")
	return strings.Contains(command, ".conf") || strings.Contains(command, "--config") ||
		slices.ContainsFunc(e.ConfigPaths, func(dir string) bool { return c.overlapsVolumeMount(dir) || strings.Contains(command, dir) })
}

// flagOrEnvValue returns the value of the first of the named flags (-name) or environment variables ($NAME) that is set, or
// "".
func (c *Container) flagOrEnvValue(argv []string, names ...string) string {
	for _, name := range names {
		if variable, ok := strings.CutPrefix(name, "$"); ok && c.Env != nil && c.Env()[variable] != "" {
			return c.Env()[variable]
		}
		for i, arg := range argv {
			flag, value, joined := strings.Cut(arg, "=")
			switch {
			case flag != name && flag != "-"+name:
			case joined:
				return strings.Trim(value, `"`)
			case i+1 < len(argv):
				return argv[i+1]
			}
		}
	}
	return ""
}

// listensOn reports whether the server listens on a port. declared is false if ksim only assumes that it does.
func (s *serverSpec) listensOn(port int, udp bool) (listens, declared bool) {
	declared = udp && slices.Contains(s.UDPPorts, port) || !udp && slices.Contains(s.TCPPorts, port)
	return declared || s.listensOnAnyPort, declared
}

// SupportsProtocol reports whether the container's server may support a protocol: http, https or grpc.
func (c *Container) SupportsProtocol(protocol string) bool {
	o := c.serverSpec()
	if o.imageProfile.Name == "" || o.servesAnyPath || c.Behavior.ExtraImageFeatures != nil {
		return true
	}
	return slices.Contains(o.imageProfile.Protocols, protocol) || o.imageProfile.Protocols == nil && protocol == "http"
}

// HTTPPage is a server's response to a GET request. It implements hardware.HTTPResponse.
type HTTPPage struct {
	Status         int // the HTTP status; 0 if the server does not speak HTTP and closes the connection
	Body           string
	ContentType    string // the Content-Type header; "" if there is none
	ServerHeader   string // the Server header; "" if there is none
	UnmodeledImage string // the image name if ksim only assumes this response; "" otherwise
	// the responding image's name without registry and tag, which shows users which application answered
	RespondingImage string
	Data            string // the comma-separated names of the datasets that the server has; see data= in the annotation
}

// HTTPStatus returns the page's status code and body.
func (p *HTTPPage) HTTPStatus() (status int, body string) { return p.Status, p.Body }

const (
	contentTypePlainText = "text/plain; charset=utf-8"
	contentTypeHTML      = "text/html"
)

// responseCache holds the last page that a container served. A traffic probe requests the same path many times per
// second.
type responseCache struct {
	path                 string
	page                 *HTTPPage
	validWhileFileAbsent string // the cached page is valid only while this host file does not exist; "" if it depends on no file
	uncacheable          bool   // the page must be rendered again for each request
}

// SetHTTPHandler makes handler answer GET requests instead of the image's built-in pages, for programs that another package models.
// handler gets the path without the query string.
func (c *Container) SetHTTPHandler(handler func(port int, path string) *HTTPPage) {
	c.serverSpec().httpHandler = handler
}

// ServeGETOnPort is like ServeGET, but uses the handler from SetHTTPHandler if there is one.
func (c *Container) ServeGETOnPort(port int, requestPath string) *HTTPPage {
	handler := c.serverSpec().httpHandler
	if handler == nil {
		return c.ServeGET(requestPath)
	}
	file, _, _ := strings.Cut(requestPath, "?")
	page := handler(port, "/"+strings.TrimPrefix(file, "/"))
	page.RespondingImage = c.ImageName()
	return page
}

// ServeGET returns the response to a GET request for a path. The caller must not modify it.
func (c *Container) ServeGET(requestPath string) *HTTPPage {
	if last := &c.cachedResponse; last.page != nil && last.path == requestPath && !last.uncacheable {
		if _, err := c.runtime.machine.Disk().Read(last.validWhileFileAbsent); err != nil {
			return last.page
		}
	}
	c.cachedResponse = responseCache{path: requestPath}
	page := c.renderHTTPPage("/" + strings.TrimPrefix(requestPath, "/"))
	page.RespondingImage = c.ImageName()
	page.ServerHeader = c.expandPagePlaceholders(c.serverSpec().imageProfile.ServerHeader, "")
	if c.isServing() {
		page.Data = c.servedDatasetNames()
	}
	c.cachedResponse.page = page
	return page
}

func (c *Container) renderHTTPPage(requestPath string) *HTTPPage {
	o := c.serverSpec()
	file, query, _ := strings.Cut(requestPath, "?")
	if o.documentRoot != "" {
		if page := c.staticFileResponse(o.documentRoot, file); page != nil {
			return page
		}
	}
	c.cachedResponse.uncacheable = c.cachedResponse.uncacheable || o.imageProfile.UnhealthyAfter > 0
	switch {
	case !c.SupportsProtocol("http"):
		return &HTTPPage{}
	case o.imageProfile.UnhealthyAfter > 0 && file == "/healthz" && c.runtime.kernel.Now().Sub(c.StartedSimTime) >= o.imageProfile.UnhealthyAfter:
		return &HTTPPage{Status: 500, ContentType: contentTypePlainText, Body: "error"}
	case o.imageProfile.IndexPage == "netexec":
		return c.serveAgnhostNetexec(file, query)
	case o.ServesPath(file), file == "/" && o.documentRoot == "" && !o.servesAnyPath:
		return &HTTPPage{Status: 200, ContentType: contentTypePlainText, Body: c.expandPagePlaceholders(images.EmbeddedText(o.imageProfile.IndexPage), requestPath)}
	case o.servesAnyPath:
		return &HTTPPage{Status: 200, UnmodeledImage: c.Image}
	case o.imageProfile.NotFoundPage != "":
		return &HTTPPage{Status: 404, ContentType: contentTypeHTML, Body: c.expandPagePlaceholders(images.EmbeddedText(o.imageProfile.NotFoundPage), requestPath)}
	}
	return &HTTPPage{Status: 404, ContentType: contentTypePlainText, Body: "404 page not found\n"}
}

// staticFileResponse returns a static file server's response, or nil if the file does not exist.
func (c *Container) staticFileResponse(root, file string) *HTTPPage {
	at := path.Join("/", root, file)
	index := strings.HasSuffix(file, "/")
	if index {
		at = path.Join(at, "index.html")
	}
	if c.overlapsVolumeMount(root) {
		c.unpackImageFiles()
	}
	c.cachedResponse.validWhileFileAbsent = c.hostPath(at)
	text, err := c.runtime.machine.Disk().ReadFile(c.cachedResponse.validWhileFileAbsent)
	if !c.imageUnpacked && slices.Contains(c.imageFiles(), at) {
		text, err = []byte(c.expandPagePlaceholders(c.image.FileText(at), "")), nil
	}
	switch missing := c.serverSpec().imageProfile.NotFoundPage; {
	case err == nil:
		c.cachedResponse.uncacheable = true
		kind := map[string]string{".html": contentTypeHTML, ".json": "application/json", ".txt": "text/plain"}[path.Ext(at)]
		return &HTTPPage{Status: 200, ContentType: kind, Body: string(text)}
	case file == "/" && missing == "nginx-404" && !c.serverSpec().servesAnyPath: // nginx does not list directories
		return &HTTPPage{Status: 403, ContentType: contentTypeHTML,
			Body: strings.ReplaceAll(c.expandPagePlaceholders(images.EmbeddedText(missing), ""), "404 Not Found", "403 Forbidden")}
	}
	return nil
}

// serveAgnhostNetexec emulates the HTTP server that Kubernetes uses in its e2e tests (test/images/agnhost/netexec, v1.36).
func (c *Container) serveAgnhostNetexec(file, query string) *HTTPPage {
	page := &HTTPPage{Status: 200, ContentType: contentTypePlainText}
	switch file {
	case "/hostname", "/hostName":
		page.Body = c.Pod
	case "/echo":
		page.Body = strings.TrimPrefix(query, "msg=")
	case "/healthz":
	default:
		c.cachedResponse.uncacheable = true
		page.Body = "NOW: " + c.runtime.machine.Clock().Now().UTC().Format("2006-01-02 15:04:05.999999999 -0700 MST")
	}
	return page
}

// expandPagePlaceholders substitutes placeholders such as {pod} in a text from the image table.
func (c *Container) expandPagePlaceholders(text, requestPath string) string {
	if !strings.Contains(text, "{") || c.image.Profile == nil {
		return text
	}
	version, _, _ := strings.Cut(c.image.Tag, "-")
	if strings.Count(version, ".") != 2 {
		version = c.image.Version
	}
	port := ""
	if len(c.image.TCPPorts) > 0 {
		port = strconv.Itoa(c.image.TCPPorts[0])
	}
	return strings.NewReplacer("{pod}", c.Pod, "{ip}", c.podIP(), "{path}", requestPath, "{version}", version,
		"{port}", port, "{tag}", strings.TrimPrefix(strings.Replace(c.image.Tag, "latest", "1.0", 1), "v"),
		"{text}", cmp.Or(c.flagOrEnvValue(c.Argv, "-text"), "hello-world")).Replace(text)
}

// HasStableResponses reports whether the container's responses change only at NextProbeResultChange. Other changes are
// announced through ResumeOnChange.
func (c *Container) HasStableResponses() bool {
	return c.serverSpec().documentRoot == "" || !c.imageUnpacked
}

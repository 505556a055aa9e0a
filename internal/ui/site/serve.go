package site

import (
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os/exec"
	"path"
	"runtime"
	"strings"
	"time"

	"ksim/internal/ui/cli"
)

// serve serves the site on localhost and opens a browser. It runs until the program is interrupted.
func (o *SiteOptions) serve(s *cli.Streams, pages map[string][]byte) error {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return fmt.Errorf("--open: %v", err)
	}
	address := "http://" + listener.Addr().String() + "/"
	out := s.Out
	if o.personalExams != nil { // Standard output is reserved for the students' exam links.
		out = s.Err
	}
	fmt.Fprintf(out, "The site is at %s until you press Ctrl-C.\n", address)
	var open []string
	switch runtime.GOOS {
	case "darwin":
		open = []string{"open"}
	case "windows":
		open = []string{"rundll32", "url.dll,FileProtocolHandler"}
	}
	if open == nil {
		open = []string{"xdg-open"}
	}
	if exec.Command(open[0], append(open[1:], address)...).Start() != nil { // probably not a desktop system
		s.PrintNote("no browser was found here; open the address in yours")
	}
	server := &http.Server{Handler: requireLocalHost(newSiteHandler(pages)), ReadHeaderTimeout: time.Minute}
	return cli.InternalError(server.Serve(listener))
}

// requireLocalHost rejects requests whose Host is not the local machine. Otherwise another web page could read the site by
// pointing its own DNS name at 127.0.0.1.
func requireLocalHost(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		host := (&url.URL{Host: r.Host}).Hostname()
		if !strings.EqualFold(host, "localhost") && !net.ParseIP(host).IsLoopback() {
			http.Error(w, "this site is served only as 127.0.0.1 or localhost", http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
}

func newSiteHandler(pages map[string][]byte) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name := strings.TrimPrefix(path.Clean(r.URL.Path), "/")
		if strings.HasSuffix(r.URL.Path, "/") {
			name = path.Join(name, "index.html")
		}
		if text, exists := pages[name]; exists {
			http.ServeContent(w, r, name, time.Time{}, strings.NewReader(string(text)))
			return
		}
		if _, exists := pages[path.Join(name, "index.html")]; exists {
			// Redirect to the cleaned path: the request's own could begin with //, which names another host.
			folder := strings.TrimSuffix("/"+name, "/") + "/"
			http.Redirect(w, r, folder, http.StatusFound)
			return
		}
		http.NotFound(w, r)
	})
}

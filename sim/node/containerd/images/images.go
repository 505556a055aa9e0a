// Package images holds the table of container images that ksim knows, with their ports, pages, files and programs.
//
// The table is immutable, and an image that is not listed has no entry at all.
//
// Start reading at images.txt, then Find.
package images

import (
	_ "embed"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"ksim/sim"
)

// Models what well-known images contain and serve (images.txt; Docker Hub and registry.k8s.io). Leaves out: differences
// between versions, most files, and server configuration files.

var (
	//go:embed images.txt
	imageTableText string
	//go:embed texts.txt
	imageFileTexts string

	knownImages = parseImageTable()
)

// Features lists the ports, paths, files and programs that a container provides. It comes from the table for well-known
// images, and from an annotation for others.
type Features struct {
	TCPPorts, UDPPorts []int
	URLPaths           []string // URL paths that the server answers; a trailing * matches any suffix
	Files              []string
	Programs           []string // program names or full paths
}

// FeatureKeys lists the keys that ParseSetting accepts.
const FeatureKeys = "ports, paths, files, programs"

// ParseSetting parses a comma-separated value and adds it to the list for key, as in ports=8080,53/udp. known is false if key is
// not one of FeatureKeys.
func (f *Features) ParseSetting(key, value string) (known bool, err error) {
	list := strings.FieldsFunc(value, func(r rune) bool { return r == ',' })
	switch key {
	case "ports":
		return true, f.addPorts(list)
	case "programs":
		f.Programs = append(f.Programs, list...)
		return true, nil
	case "paths":
		f.URLPaths = append(f.URLPaths, list...)
	case "files":
		f.Files = append(f.Files, list...)
	default:
		return false, nil
	}
	for _, name := range list {
		if !path.IsAbs(name) {
			return true, fmt.Errorf("want paths that begin with /, found %q", name)
		}
	}
	return true, nil
}

func (f *Features) addPorts(list []string) error {
	for _, port := range list {
		digits, protocol, _ := strings.Cut(strings.ToLower(port), "/")
		n, err := strconv.Atoi(digits)
		switch {
		case err != nil || n < 1 || n > 65535 || protocol != "" && protocol != "tcp" && protocol != "udp":
			return fmt.Errorf("want ports such as 8080,53/udp, found %q", port)
		case protocol == "udp":
			f.UDPPorts = append(f.UDPPorts, n)
		default:
			f.TCPPorts = append(f.TCPPorts, n)
		}
	}
	return nil
}

// ServesPath reports whether a request path matches one of URLPaths.
func (f *Features) ServesPath(requestPath string) bool {
	return slices.ContainsFunc(f.URLPaths, func(p string) bool {
		prefix, open := strings.CutSuffix(p, "*")
		return p == requestPath || open && strings.HasPrefix(requestPath, prefix)
	})
}

// binDirs lists the directories that are searched for programs, as in $PATH.
var binDirs = []string{"/bin/", "/sbin/", "/usr/bin/", "/usr/sbin/", "/usr/local/bin/", "/usr/local/sbin/"}

// InBinDir reports whether a program name has no directory, or a directory that is on $PATH.
func InBinDir(program string) bool {
	dir, _ := path.Split(program)
	return dir == "" || slices.Contains(binDirs, dir)
}

// ContainsProgram reports whether programs includes program. An entry with a directory does not match a program in a
// different directory.
func ContainsProgram(programs []string, program string) bool {
	return slices.ContainsFunc(programs, func(p string) bool {
		return p == "*" || p == program || p == path.Base(program) || path.Base(p) == program
	})
}

// Profile is one image in the table. Its fields are documented in images.txt.
type Profile struct {
	Features
	Name                                                       string
	Base                                                       *Profile
	HasShell, HasUserland, PortsDependOnArgs, ExitsIfPortTaken bool
	MissingPrograms, ServerPrograms, Protocols                 []string
	PortFlagsAndVars, DocumentRootFlagsAndVars, ConfigPaths    []string
	WrittenDirs                                                []string
	DocumentRoot                                               string
	IndexPage, NotFoundPage, ServerHeader, Version             string
	UnhealthyAfter                                             time.Duration
}

// Image is a parsed image reference together with its table entry.
type Image struct {
	*Profile          // nil if the image is not in the table
	Repository string // the name without registry and tag; library/nginx becomes nginx
	Tag        string
}

// Find parses an image reference and looks it up in the table. If the image has several servers, argv selects one.
func Find(reference string, argv []string) Image {
	name, _, _ := strings.Cut(reference, "@")
	i := Image{Tag: "latest"}
	if colon := strings.LastIndexByte(name, ':'); colon > strings.LastIndexByte(name, '/') {
		name, i.Tag = name[:colon], name[colon+1:]
	}
	if host, rest, ok := strings.Cut(name, "/"); ok && (strings.ContainsAny(host, ".:") || host == "localhost") {
		name = rest
	}
	i.Repository = strings.TrimPrefix(strings.TrimPrefix(name, "docker/"), "library/")
	i.Profile = knownImages[i.Repository]
	if i.Profile == nil {
		i.Profile = knownImages["*/"+path.Base(name)]
	}
	for _, word := range argv {
		if i.Profile != nil && knownImages[i.Name+"+"+path.Base(word)] != nil {
			i.Profile = knownImages[i.Name+"+"+path.Base(word)]
		}
	}
	return i
}

// Layers returns the image's entry followed by the entries of its base images.
func (i Image) Layers() (layers []*Profile) {
	for e := i.Profile; e != nil; e = e.Base {
		layers = append(layers, e)
		if e == i.Profile && e.Base != nil && strings.Contains(i.Tag, "alpine") {
			return append(layers, knownImages["alpine"], knownImages["busybox"])
		}
	}
	return layers
}

// UsesBusyBox reports whether the image's utilities come from BusyBox.
func (i Image) UsesBusyBox() bool {
	return slices.Contains(i.Layers(), knownImages["busybox"]) || i.Profile == nil && strings.Contains(i.Tag, "alpine")
}

// HasProgram reports whether a known image contains a program. utility is true if the program is one of the basic shell
// utilities.
func (i Image) HasProgram(program string, utility bool) bool {
	return slices.ContainsFunc(i.Layers(), func(e *Profile) bool {
		return ContainsProgram(e.Programs, program) || ContainsProgram(e.ServerPrograms, program) ||
			utility && e.HasUserland && InBinDir(program) && !ContainsProgram(e.MissingPrograms, program)
	})
}

// FileText returns the content of one of the image's files, or "" if ksim knows only that the file exists.
func (i Image) FileText(file string) string {
	for _, e := range i.Layers() {
		if text := EmbeddedText(file + " " + e.Name); text != "" {
			return text
		}
	}
	return EmbeddedText(file)
}

// EmbeddedText returns the named section of texts.txt, or "" if there is none.
func EmbeddedText(name string) string {
	_, text, _ := strings.Cut(imageFileTexts, "\n-- "+name+" --\n")
	if end := strings.Index(text, "\n-- "); end >= 0 {
		text = text[:end+1]
	}
	return strings.ReplaceAll(strings.TrimSuffix(text, "\\c\n"), `\r`, "\r")
}

func parseImageTable() map[string]*Profile {
	all := map[string]*Profile{}
	var e *Profile
	for line := range strings.Lines(imageTableText) {
		switch words := strings.Fields(line); {
		case len(words) == 0 || line[0] == '#':
		case line[0] != ' ':
			e = &Profile{Name: words[0]}
			for _, name := range words {
				all[name] = e
			}
		default:
			for _, word := range words {
				key, value, _ := strings.Cut(word, "=")
				sim.Assert(e.applySetting(all, key, value), "images.txt: %s: %s", e.Name, word)
			}
		}
	}
	return all
}

// applySetting applies one key=value setting from the table, and reports whether it is valid.
func (p *Profile) applySetting(all map[string]*Profile, key, value string) bool {
	var err error
	list := strings.Split(value, ",")
	switch key {
	case "from":
		p.Base = all[value]
		return p.Base != nil
	case "shell":
		p.HasShell = true
	case "unknown-ports":
		p.PortsDependOnArgs = true
	case "needs-ports":
		p.ExitsIfPortTaken = true
	case "userland":
		p.HasUserland = true
	case "lacks":
		p.MissingPrograms = list
	case "servers":
		p.ServerPrograms = list
	case "speaks":
		p.Protocols = list
	case "port":
		p.PortFlagsAndVars = list
	case "dir":
		p.DocumentRootFlagsAndVars = list
	case "config":
		p.ConfigPaths = list
	case "writes":
		p.WrittenDirs = list
	case "root":
		p.DocumentRoot = value
	case "page":
		p.IndexPage = value
	case "missing":
		p.NotFoundPage = value
	case "header":
		p.ServerHeader = strings.ReplaceAll(value, "_", " ")
	case "version":
		p.Version = value
	case "sick":
		p.UnhealthyAfter, err = time.ParseDuration(value)
	default:
		known, err := p.ParseSetting(key, value)
		return known && err == nil
	}
	return err == nil
}

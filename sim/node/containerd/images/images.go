// Package images is the table of the images that ksim knows: their ports, pages, files and programs.
//
// What always holds: the table never changes, and an image that is not in it has no entry at all.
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
// between versions, most files, the configuration files of servers.

var (
	//go:embed images.txt
	tableFile string
	//go:embed texts.txt
	textsFile string

	table = readTable()
)

// Serves is what a container offers: the table says it for well-known images, and an annotation for others.
type Serves struct {
	TCP, UDP []int
	Paths    []string // a * at the end matches the rest
	Files    []string
	Programs []string // a name, or a full path
}

// Keys are the keys that Set reads.
const Keys = "ports, paths, files, programs"

// Set adds the list of a key, such as ports=8080,53/udp. known is false for a key that is not one of Keys.
func (s *Serves) Set(key, value string) (known bool, err error) {
	list := strings.FieldsFunc(value, func(r rune) bool { return r == ',' })
	switch key {
	case "ports":
		return true, s.addPorts(list)
	case "programs":
		s.Programs = append(s.Programs, list...)
		return true, nil
	case "paths":
		s.Paths = append(s.Paths, list...)
	case "files":
		s.Files = append(s.Files, list...)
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

func (s *Serves) addPorts(list []string) error {
	for _, port := range list {
		digits, protocol, _ := strings.Cut(strings.ToLower(port), "/")
		n, err := strconv.Atoi(digits)
		switch {
		case err != nil || n < 1 || n > 65535 || protocol != "" && protocol != "tcp" && protocol != "udp":
			return fmt.Errorf("want ports such as 8080,53/udp, found %q", port)
		case protocol == "udp":
			s.UDP = append(s.UDP, n)
		default:
			s.TCP = append(s.TCP, n)
		}
	}
	return nil
}

// Answers reports whether a path is one of Paths.
func (s *Serves) Answers(asked string) bool {
	return slices.ContainsFunc(s.Paths, func(p string) bool {
		prefix, open := strings.CutSuffix(p, "*")
		return p == asked || open && strings.HasPrefix(asked, prefix)
	})
}

// binDirs are the directories in which a program is found by its name.
var binDirs = []string{"/bin/", "/sbin/", "/usr/bin/", "/usr/sbin/", "/usr/local/bin/", "/usr/local/sbin/"}

// InBinDir reports whether a program is named without a directory, or with one of $PATH.
func InBinDir(program string) bool {
	dir, _ := path.Split(program)
	return dir == "" || slices.Contains(binDirs, dir)
}

// Lists reports whether a list of programs has one. An entry with a directory does not match in another directory.
func Lists(programs []string, program string) bool {
	return slices.ContainsFunc(programs, func(p string) bool {
		return p == "*" || p == program || p == path.Base(program) || path.Base(p) == program
	})
}

// Entry is an image of the table; images.txt explains the fields.
type Entry struct {
	Serves
	Name                           string
	From                           *Entry
	Shell, Userland, UnknownPorts  bool
	Lacks, Servers, Speaks         []string
	PortFrom, RootFrom, Config     []string
	Root                           string
	Page, Missing, Header, Version string
	Sick                           time.Duration
}

// Image is an image as a container names it.
type Image struct {
	*Entry            // nil: ksim does not know it
	Repository string // without registry and tag: library/nginx is nginx
	Tag        string
}

// Find looks an image up. The words of the command line choose among the servers of an image that has several.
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
	i.Entry = table[i.Repository]
	if i.Entry == nil {
		i.Entry = table["*/"+path.Base(name)]
	}
	for _, word := range argv {
		if i.Entry != nil && table[i.Name+"+"+path.Base(word)] != nil {
			i.Entry = table[i.Name+"+"+path.Base(word)]
		}
	}
	return i
}

// Layers returns the entry and those that it is built on, the entry first.
func (i Image) Layers() (layers []*Entry) {
	for e := i.Entry; e != nil; e = e.From {
		layers = append(layers, e)
		if e == i.Entry && e.From != nil && strings.Contains(i.Tag, "alpine") {
			return append(layers, table["alpine"], table["busybox"])
		}
	}
	return layers
}

// BusyBox reports whether the image's utilities are those of BusyBox.
func (i Image) BusyBox() bool {
	return slices.Contains(i.Layers(), table["busybox"]) || i.Entry == nil && strings.Contains(i.Tag, "alpine")
}

// Has reports whether a known image has a program; utility says that it is one of the userland's.
func (i Image) Has(program string, utility bool) bool {
	return slices.ContainsFunc(i.Layers(), func(e *Entry) bool {
		return Lists(e.Programs, program) || Lists(e.Servers, program) ||
			utility && e.Userland && InBinDir(program) && !Lists(e.Lacks, program)
	})
}

// FileText returns the text of one of the image's files, "" if ksim only knows that the file exists.
func (i Image) FileText(file string) string {
	for _, e := range i.Layers() {
		if text := Text(file + " " + e.Name); text != "" {
			return text
		}
	}
	return Text(file)
}

// Text returns a text of texts.txt, "" if there is none of that name.
func Text(name string) string {
	_, text, _ := strings.Cut(textsFile, "\n-- "+name+" --\n")
	if end := strings.Index(text, "\n-- "); end >= 0 {
		text = text[:end+1]
	}
	return strings.ReplaceAll(strings.TrimSuffix(text, "\\c\n"), `\r`, "\r")
}

func readTable() map[string]*Entry {
	all := map[string]*Entry{}
	var e *Entry
	for line := range strings.Lines(tableFile) {
		switch words := strings.Fields(line); {
		case len(words) == 0 || line[0] == '#':
		case line[0] != ' ':
			e = &Entry{Name: words[0]}
			for _, name := range words {
				all[name] = e
			}
		default:
			for _, word := range words {
				key, value, _ := strings.Cut(word, "=")
				sim.Assert(e.set(all, key, value), "images.txt: %s: %s", e.Name, word)
			}
		}
	}
	return all
}

// set reads one word of the table, and reports whether it is valid.
func (e *Entry) set(all map[string]*Entry, key, value string) bool {
	var err error
	list := strings.Split(value, ",")
	switch key {
	case "from":
		e.From = all[value]
		return e.From != nil
	case "shell":
		e.Shell = true
	case "unknown-ports":
		e.UnknownPorts = true
	case "userland":
		e.Userland = true
	case "lacks":
		e.Lacks = list
	case "servers":
		e.Servers = list
	case "speaks":
		e.Speaks = list
	case "port":
		e.PortFrom = list
	case "dir":
		e.RootFrom = list
	case "config":
		e.Config = list
	case "root":
		e.Root = value
	case "page":
		e.Page = value
	case "missing":
		e.Missing = value
	case "header":
		e.Header = strings.ReplaceAll(value, "_", " ")
	case "version":
		e.Version = value
	case "sick":
		e.Sick, err = time.ParseDuration(value)
	default:
		known, err := e.Set(key, value)
		return known && err == nil
	}
	return err == nil
}

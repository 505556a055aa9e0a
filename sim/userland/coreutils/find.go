package coreutils

import (
	"path"
	"slices"
	"strconv"
	"strings"
	"time"
)

// findQuery holds the parsed arguments of find.
type findQuery struct {
	roots         []string
	name          string // the -name pattern; "" matches any name
	ignoreCase    bool
	fileType      string // the -type argument: "f", "d", or "" for any type
	maxDepth      int
	deleteMatches bool
	path          string
	minDepth      int
	ageTests      []findNumericPredicate // the -mtime and -mmin tests, such as -mtime +7
	sizeTests     []findNumericPredicate // the -size tests, with units in bytes
}

// findNumericPredicate is a numeric argument of find: +N (more than), -N (less than) or N (exactly) of a unit.
type findNumericPredicate struct {
	sign   byte // '+', '-', or 0 for an exact match
	amount int64
	unit   int64
}

func parseFindNumericPredicate(text string, unit int64) (c findNumericPredicate, ok bool) {
	if text != "" && (text[0] == '+' || text[0] == '-') {
		c.sign, text = text[0], text[1:]
	}
	n, err := strconv.ParseInt(text, 10, 64)
	c.amount, c.unit = n, unit
	return c, err == nil
}

func (c findNumericPredicate) matches(value int64) bool {
	switch c.sign {
	case '+':
		return value > c.amount
	case '-':
		return value < c.amount
	}
	return value == c.amount
}

func find(c *programCall) int {
	s := findQuery{maxDepth: 1 << 30}
	args := c.Args[1:]
	for len(args) > 0 && !strings.HasPrefix(args[0], "-") {
		s.roots, args = append(s.roots, args[0]), args[1:]
	}
	if len(s.roots) == 0 {
		s.roots = []string{"."}
	}
	for ; len(args) > 0; args = args[1:] {
		switch test := args[0]; test {
		case "-print":
		case "-delete":
			s.deleteMatches = true
		case "-name", "-iname", "-type", "-maxdepth", "-mindepth", "-mtime", "-mmin", "-size", "-path":
			if len(args) == 1 {
				return c.Failf(1, "find: missing argument to `%s'", test)
			}
			args = args[1:]
			if !s.addPredicate(test, args[0]) {
				return c.Failf(1, "find: invalid argument `%s' to `%s'", args[0], test)
			}
		default:
			return c.Failf(1, "find: the test %s is not modelled by ksim", test)
		}
	}
	status := 0
	for _, root := range s.roots {
		if full := c.Env.PathOnMachine(root); !c.Env.Machine.Disk().Exists(full) && !c.Env.IsDir(full) {
			status = c.Failf(1, "find: '%s': No such file or directory", root)
			continue
		}
		s.walk(c, root, 0)
	}
	return status
}

func (s *findQuery) addPredicate(test, value string) bool {
	switch test {
	case "-type":
		s.fileType = value
		return value == "f" || value == "d"
	case "-maxdepth", "-mindepth":
		n, err := strconv.Atoi(value)
		if test == "-mindepth" {
			s.minDepth = n
		} else {
			s.maxDepth = n
		}
		return err == nil && n >= 0
	case "-mtime", "-mmin":
		c, ok := parseFindNumericPredicate(value, int64(map[string]time.Duration{"-mtime": 24 * time.Hour, "-mmin": time.Minute}[test]))
		s.ageTests = append(s.ageTests, c)
		return ok
	case "-size":
		unit := int64(512)
		if i := strings.IndexAny(value, "cwbkMG"); i >= 0 {
			unit = map[byte]int64{'c': 1, 'w': 2, 'b': 512, 'k': 1 << 10, 'M': 1 << 20, 'G': 1 << 30}[value[i]]
			value = value[:i]
		}
		c, ok := parseFindNumericPredicate(value, unit)
		s.sizeTests = append(s.sizeTests, c)
		return ok
	case "-path":
		s.path = value
		_, err := path.Match(value, "")
		return err == nil
	}
	s.name, s.ignoreCase = value, test == "-iname"
	_, err := path.Match(value, "")
	return err == nil
}

func (s *findQuery) walk(c *programCall, name string, depth int) {
	disk, full := c.Env.Machine.Disk(), c.Env.PathOnMachine(name)
	isDir := c.Env.IsDir(full)
	if !s.deleteMatches && depth >= s.minDepth {
		s.visit(c, name, isDir)
	}
	if isDir && depth < s.maxDepth {
		for _, entry := range slices.Clone(disk.DirEntries(full)) {
			s.walk(c, strings.TrimSuffix(name, "/")+"/"+entry, depth+1)
		}
	}
	if s.deleteMatches && depth >= s.minDepth {
		s.visit(c, name, isDir)
	}
}

// matchesAgeAndSize reports whether a file passes the age and size tests. Like find, it rounds ages down and sizes up.
func (s *findQuery) matchesAgeAndSize(c *programCall, full string, isDir bool) bool {
	disk := c.Env.Machine.Disk()
	for _, age := range s.ageTests {
		if !age.matches(int64(c.Proc.Now().Sub(disk.ModTime(full))) / age.unit) {
			return false
		}
	}
	for _, size := range s.sizeTests {
		bytes := disk.Size(full)
		if isDir {
			bytes = 4096
		}
		if !size.matches((bytes + size.unit - 1) / size.unit) {
			return false
		}
	}
	return true
}

func (s *findQuery) visit(c *programCall, name string, isDir bool) {
	pattern, base := s.name, path.Base(name)
	if s.ignoreCase {
		pattern, base = strings.ToLower(pattern), strings.ToLower(base)
	}
	if matches, _ := path.Match(pattern, base); s.name != "" && !matches {
		return
	}
	if s.fileType == "f" && isDir || s.fileType == "d" && !isDir || !s.matchesAgeAndSize(c, c.Env.PathOnMachine(name), isDir) {
		return
	}
	if s.path != "" {
		flat := strings.NewReplacer("/", "\x00") // in -path, * also matches /
		if matches, _ := path.Match(flat.Replace(s.path), flat.Replace(name)); !matches {
			return
		}
	}
	if s.deleteMatches {
		c.Env.Machine.Disk().Remove(c.Env.PathOnMachine(name))
		return
	}
	c.Printf("%s\n", name)
}

package coreutils

import (
	"path"
	"slices"
	"strconv"
	"strings"

	"ksim/sim/hardware"
	"ksim/sim/userland/program"
)

// grepRun holds the options and state of one grep invocation.
type grepRun struct {
	*programCall
	pattern                                         grepPattern
	invert, count, quiet, onlyMatching, lineNumbers bool
	filesWithMatches, filesWithoutMatch, silent     bool
	afterContext, beforeContext, maxCount           int
	skipsBinaryFiles                                bool
	foundMatch                                      bool
	separatesGroups                                 bool // a context option was given, so "--" is printed between groups of lines that are not adjacent
	hasPrintedGroup                                 bool
}

// egrepOrFgrep implements egrep and fgrep, which are wrappers around grep. Like the Debian and Ubuntu versions, they omit
// the obsolescence warning that GNU added in grep 3.8.
func egrepOrFgrep(c *programCall) int {
	c.Args = slices.Concat([]string{"grep", "-" + strings.ToUpper(c.Args[0][:1])}, c.Args[1:])
	return grep(c)
}

func grep(c *programCall) int {
	g, o := &grepRun{programCall: c}, newCommandFlags(c)
	ignore := o.defineBool("i", "ignore-case")
	fixed := o.defineBool("F", "fixed-strings")
	extended := o.defineBool("E", "extended-regexp")
	perl, basic := o.defineBool("P", "perl-regexp"), o.defineBool("G", "basic-regexp")
	word, line := o.defineBool("w", "word-regexp"), o.defineBool("x", "line-regexp")
	recursive, noNames := o.defineBool("r", "recursive"), o.defineBool("h", "no-filename")
	o.BoolVarP(recursive, "dereference-recursive", "R", false, "")
	withNames := o.defineBool("H", "with-filename")
	for _, f := range []struct {
		at           *bool
		letter, name string
	}{{&g.invert, "v", "invert-match"}, {&g.count, "c", "count"}, {&g.quiet, "q", "quiet"},
		{&g.onlyMatching, "o", "only-matching"}, {&g.lineNumbers, "n", "line-number"}, {&g.filesWithMatches, "l", "files-with-matches"},
		{&g.filesWithoutMatch, "L", "files-without-match"}, {&g.silent, "s", "no-messages"}, {&g.skipsBinaryFiles, "I", "I"}} {
		o.BoolVarP(f.at, f.name, f.letter, false, "")
	}
	o.Bool("line-buffered", false, "")
	o.String("color", "", "") // ignored: output is never colored
	o.Lookup("color").NoOptDefVal = "auto"
	o.IntVarP(&g.afterContext, "after-context", "A", 0, "")
	o.IntVarP(&g.beforeContext, "before-context", "B", 0, "")
	o.IntVarP(&g.maxCount, "max-count", "m", 0, "")
	contextLines := o.IntP("context", "C", 0, "")
	patterns := o.StringArrayP("regexp", "e", nil, "")
	files := o.StringArrayP("file", "f", nil, "")
	args, ok := o.parse(exitCodeSeriousError)
	if !ok {
		return exitCodeSeriousError
	}
	if len(*files) > 0 {
		text, ok := c.ReadLineInputs(*files)
		if !ok {
			return exitCodeSeriousError
		}
		*patterns = append(*patterns, program.SplitLines(text)...)
	} else if len(*patterns) == 0 {
		if len(args) == 0 {
			return c.Failf(exitCodeSeriousError, "Usage: grep [OPTION]... PATTERNS [FILE]...\n"+
				"Try 'grep --help' for more information.")
		}
		*patterns, args = args[:1], args[1:]
	}
	syntax := grepSyntax{fixed: *fixed, extended: *extended && !*basic, perl: *perl && !*basic,
		wholeWord: *word, wholeLine: *line, ignoreCase: *ignore}
	var err error
	if g.pattern, err = syntax.compile(*patterns); err != nil {
		return c.Failf(exitCodeSeriousError, "grep: %s: %v", strings.Join(*patterns, "|"), err)
	}
	g.afterContext, g.beforeContext = max(g.afterContext, *contextLines), max(g.beforeContext, *contextLines)
	g.separatesGroups = o.Changed("after-context") || o.Changed("before-context") || o.Changed("context")
	for _, name := range args {
		if _, isOpaque := c.Env.Machine.Disk().ReadOpaque(c.Env.PathOnMachine(name)); isOpaque && !g.skipsBinaryFiles {
			return c.Refusef(exitCodeSeriousError, "grep: the bytes of %s are not modelled by ksim: it is a file of etcd", name)
		}
	}
	named := len(args) > 1 || *withNames
	if *recursive {
		named = named || len(args) == 0 || c.Env.IsDir(c.Env.PathOnMachine(args[0]))
		args = g.expandDirs(args)
	}
	return g.run(args, named && !*noNames)
}

// expandDirs replaces each directory in names with the files below it, for grep -r.
func (g *grepRun) expandDirs(names []string) []string {
	if len(names) == 0 {
		names = []string{"."}
	}
	var all []string
	for _, name := range names {
		full := g.Env.PathOnMachine(name)
		if !g.Env.IsDir(full) {
			all = append(all, name)
			continue
		}
		for _, file := range g.Env.Machine.Disk().List(full) {
			all = append(all, strings.TrimSuffix(name, "/")+strings.TrimPrefix(file, strings.TrimSuffix(full, "/")))
		}
	}
	return all
}

// readText is like ReadFile, but takes a program, or with -I any binary file, to have no matches. Other binary files, such as etcd's
// database, hold the cluster's objects, so ReadFile gives a notice for them.
func (g *grepRun) readText(name string) (text string, ok bool) {
	full := g.Env.PathOnMachine(name)
	isProgram := strings.HasSuffix(path.Dir(full), "bin") && g.Env.Machine.Disk().IsExecutable(full)
	content, _ := g.Env.Machine.Disk().Read(full) // nil if there is no such file
	if hardware.IsBinary(content) && (isProgram || g.skipsBinaryFiles) {
		return "", true
	}
	return g.ReadFile(name)
}

func (g *grepRun) run(files []string, named bool) int {
	status := 0
	if len(files) == 0 {
		files = []string{"-"}
	}
	for _, name := range files {
		from := g.Stdin
		if name != "-" {
			if full := g.Env.PathOnMachine(name); g.silent && !g.Env.Machine.Disk().Exists(full) {
				status = exitCodeSeriousError
				continue
			}
			text, ok := g.readText(name)
			if !ok {
				status = exitCodeSeriousError
				continue
			}
			from = program.NewPipeFromText(text)
		} else if named || g.filesWithMatches {
			name = "(standard input)"
		} else {
			name = ""
		}
		g.searchFile(name, named, from)
		if g.foundMatch && g.quiet {
			return 0
		}
	}
	if status == 0 && !g.foundMatch {
		status = 1
	}
	return status
}

// searchFile prints the matches in one file, processing lines as they arrive.
func (g *grepRun) searchFile(name string, named bool, from *program.Pipe) {
	matches := 0
	n := 0
	shown := 0
	after := 0
	var before []string // recent lines, kept as leading context for -B
	show := func(n int, line, mark string) {
		prefix := ""
		if named {
			prefix = name + mark
		}
		if g.lineNumbers {
			prefix += strconv.Itoa(n) + mark
		}
		g.Printf("%s%s\n", prefix, line)
	}
	for g.maxCount == 0 || matches < g.maxCount || after > 0 {
		line := from.ReadLine(g.Proc)
		if line == "" {
			break
		}
		n++
		line = strings.TrimSuffix(line, "\n")
		if g.pattern.firstMatchRegexp.MatchString(line) == g.invert || g.maxCount > 0 && matches == g.maxCount {
			if after > 0 {
				after--
				show(n, line, "-")
				shown = n
			} else if before = append(before, line); len(before) > g.beforeContext {
				before = slices.Delete(before, 0, 1)
			}
			continue
		}
		matches++
		switch {
		case g.quiet || g.filesWithMatches || g.filesWithoutMatch:
			g.foundMatch = true
			if g.filesWithMatches {
				g.Printf("%s\n", name)
			}
			return
		case g.count:
			continue
		case g.onlyMatching:
			for _, found := range g.pattern.findAll(line) {
				show(n, found, ":")
			}
			continue
		}
		continuesGroup := shown > 0 && n-len(before) <= shown+1
		if g.separatesGroups && g.hasPrintedGroup && !continuesGroup {
			g.Printf("--\n")
		}
		g.hasPrintedGroup = true
		for i, earlier := range before {
			show(n-len(before)+i, earlier, "-")
		}
		show(n, line, ":")
		before = nil
		shown = n
		after = g.afterContext
	}
	g.foundMatch = g.foundMatch || matches > 0
	if g.filesWithoutMatch {
		g.Printf("%s\n", name)
	} else if g.count {
		prefix := ""
		if named {
			prefix = name + ":"
		}
		g.Printf("%s%d\n", prefix, matches)
	}
}

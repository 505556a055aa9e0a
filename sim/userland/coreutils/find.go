package coreutils

import (
	"errors"
	"fmt"
	"math"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"ksim/sim"
	"ksim/sim/hardware"
	"ksim/sim/userland/program"
)

// foundFile is a file that find is visiting.
type foundFile struct {
	name     string // the path as find prints it
	diskPath string // the path on the machine's disk
	isDir    bool
	pruned   bool // set by -prune
}

// findExpression is a test, an action or a combination of them. It returns whether it holds for the file.
type findExpression func(*foundFile) bool

// findRun holds the parsed arguments and the state of one invocation of find.
type findRun struct {
	*programCall
	unparsed           []string
	minDepth, maxDepth int
	depthFirst         bool // a directory is visited after its contents
	hasAction          bool
	batches            []*findBatch
	status             int
}

// findBatch is the command of an -exec ... {} +, to which the names of files are appended.
type findBatch struct{ command, files []string }

func find(c *programCall) int {
	f := &findRun{programCall: c, unparsed: c.Args[1:], maxDepth: math.MaxInt}
	var roots []string
	for len(f.unparsed) > 0 && !strings.HasPrefix(f.unparsed[0], "-") && f.unparsed[0] != "!" && f.unparsed[0] != "(" {
		roots, f.unparsed = append(roots, f.unparsed[0]), f.unparsed[1:]
	}
	if len(roots) == 0 {
		roots = []string{"."}
	}
	expression, err := findExpression(matchAnyFile), error(nil)
	if len(f.unparsed) > 0 {
		expression, err = f.parseOr()
	}
	if err == nil && len(f.unparsed) > 0 {
		err = errors.New("invalid expression; you have too many ')'")
	}
	has := func(word string) bool { return slices.Contains(c.Args, word) }
	if err == nil && has("-delete") && has("-prune") && !has("-depth") {
		err = errors.New("The -delete action automatically turns on -depth, but -prune does nothing when -depth is in effect.  " +
			"If you want to carry on anyway, just explicitly use the -depth option.")
	}
	if err != nil {
		return c.Failf(1, "find: %v", err)
	}
	if !f.hasAction {
		expression = andExpression(expression, f.printer("\n"))
	}
	for _, root := range roots {
		if full := c.Env.PathOnMachine(root); !c.Env.Machine.Disk().Exists(full) && !c.Env.IsDir(full) {
			f.status = c.Failf(1, "find: '%s': No such file or directory", root)
			continue
		}
		f.walk(expression, root, 0)
	}
	for _, batch := range f.batches {
		if len(batch.files) > 0 && !f.execute(slices.Concat(batch.command, batch.files)) {
			f.status = 1
		}
	}
	return f.status
}

func (f *findRun) walk(expression findExpression, name string, depth int) {
	f.ChargeBudget(program.WorkSteps, 1)
	file := &foundFile{name: name, diskPath: f.Env.PathOnMachine(name)}
	file.isDir = f.Env.IsDir(file.diskPath)
	if !f.depthFirst && depth >= f.minDepth {
		expression(file)
	}
	if file.isDir && !file.pruned && depth < f.maxDepth {
		for _, entry := range f.Env.Machine.Disk().DirEntries(file.diskPath) {
			f.walk(expression, strings.TrimSuffix(name, "/")+"/"+entry, depth+1)
		}
	}
	if f.depthFirst && depth >= f.minDepth {
		expression(file)
	}
}

func matchAnyFile(*foundFile) bool { return true }

func andExpression(a, b findExpression) findExpression {
	return func(file *foundFile) bool { return a(file) && b(file) }
}

// accept consumes the next argument if it is one of the words.
func (f *findRun) accept(words ...string) bool {
	if len(f.unparsed) == 0 || !slices.Contains(words, f.unparsed[0]) {
		return false
	}
	f.unparsed = f.unparsed[1:]
	return true
}

func (f *findRun) parseOr() (findExpression, error) {
	left, err := f.parseAnd()
	if err != nil || !f.accept("-o", "-or") {
		return left, err
	}
	right, err := f.parseOr()
	return func(file *foundFile) bool { return left(file) || right(file) }, err
}

func (f *findRun) parseAnd() (findExpression, error) {
	left, err := f.parseOperand()
	if err != nil || len(f.unparsed) == 0 || slices.Contains([]string{"-o", "-or", ")"}, f.unparsed[0]) {
		return left, err
	}
	f.accept("-a", "-and")
	right, err := f.parseAnd()
	return andExpression(left, right), err
}

func (f *findRun) parseOperand() (findExpression, error) {
	if len(f.unparsed) == 0 {
		return nil, errors.New("invalid expression")
	}
	word := f.unparsed[0]
	f.unparsed = f.unparsed[1:]
	switch word {
	case "!", "-not":
		inner, err := f.parseOperand()
		return func(file *foundFile) bool { return !inner(file) }, err
	case "(":
		inner, err := f.parseOr()
		if err == nil && !f.accept(")") {
			err = errors.New("invalid expression; I was expecting to find a ')' somewhere but did not see one.")
		}
		return inner, err
	case "-print", "-print0", "-delete", "-exec":
		f.hasAction = true
		return f.parseAction(word)
	case "-depth":
		f.depthFirst = true
		return matchAnyFile, nil
	case "-prune":
		return func(file *foundFile) bool {
			file.pruned = true
			return true
		}, nil
	case "-empty":
		return f.isEmpty, nil
	case "-name", "-iname", "-path", "-type", "-maxdepth", "-mindepth", "-mtime", "-mmin", "-size":
		if len(f.unparsed) == 0 {
			return nil, fmt.Errorf("missing argument to `%s'", word)
		}
		value := f.unparsed[0]
		f.unparsed = f.unparsed[1:]
		test, ok := f.parseTest(word, value)
		if !ok {
			return nil, fmt.Errorf("invalid argument `%s' to `%s'", value, word)
		}
		return test, nil
	}
	if !strings.HasPrefix(word, "-") {
		return nil, fmt.Errorf("paths must precede expression: `%s'", word)
	}
	return nil, sim.Refusalf("the test %s is not modelled by ksim", word)
}

// parseTest parses a test or option that has a value. Like find, it rounds ages down and sizes up.
func (f *findRun) parseTest(test, value string) (expression findExpression, ok bool) {
	disk := f.Env.Machine.Disk()
	switch test {
	case "-type":
		return func(file *foundFile) bool { return f.typeOf(file) == value }, len(value) == 1 && strings.Contains("bcdflps", value)
	case "-maxdepth", "-mindepth":
		n, err := strconv.Atoi(value)
		if test == "-mindepth" {
			f.minDepth = n
		} else {
			f.maxDepth = n
		}
		return matchAnyFile, err == nil && n >= 0
	case "-mtime", "-mmin":
		unit := time.Minute
		if test == "-mtime" {
			unit = 24 * time.Hour
		}
		matches, ok := parseFindNumber(value)
		return func(file *foundFile) bool {
			return matches(int64(f.Proc.Now().Sub(disk.ModTime(file.diskPath)) / unit))
		}, ok
	case "-size":
		unit := int64(512)
		if i := strings.IndexAny(value, "cwbkMG"); i >= 0 {
			unit = map[byte]int64{'c': 1, 'w': 2, 'b': 512, 'k': 1 << 10, 'M': 1 << 20, 'G': 1 << 30}[value[i]]
			value = value[:i]
		}
		matches, ok := parseFindNumber(value)
		return func(file *foundFile) bool {
			bytes := disk.Size(file.diskPath)
			if file.isDir {
				bytes = 4096
			}
			return matches((bytes + unit - 1) / unit)
		}, ok
	}
	return func(file *foundFile) bool {
		switch test {
		case "-iname":
			return program.MatchGlob(strings.ToLower(value), strings.ToLower(path.Base(file.name)))
		case "-path":
			return program.MatchGlobAcrossSlashes(value, file.name)
		}
		return program.MatchGlob(value, path.Base(file.name))
	}, true
}

// parseFindNumber parses +N (more than), -N (less than) or N (exactly).
func parseFindNumber(text string) (matches func(int64) bool, ok bool) {
	n, err := strconv.ParseInt(text, 10, 64)
	return func(value int64) bool {
		switch text[0] {
		case '+':
			return value > n
		case '-':
			return value < -n
		}
		return value == n
	}, err == nil
}

// typeOf returns the letter by which -type selects a file.
func (f *findRun) typeOf(file *foundFile) string {
	disk := f.Env.Machine.Disk()
	if _, isLink := disk.Readlink(file.diskPath); isLink {
		return "l"
	}
	if file.isDir {
		return "d"
	}
	content, _ := disk.Read(file.diskPath) // an unreadable path counts as a regular file
	switch kind, _ := content.(hardware.SpecialFile); kind {
	case hardware.BlockDevice:
		return "b"
	case hardware.CharDevice:
		return "c"
	case hardware.SocketFile:
		return "s"
	}
	return "f"
}

func (f *findRun) isEmpty(file *foundFile) bool {
	if file.isDir {
		return len(f.Env.Machine.Disk().DirEntries(file.diskPath)) == 0
	}
	return f.Env.Machine.Disk().Size(file.diskPath) == 0
}

func (f *findRun) parseAction(action string) (findExpression, error) {
	switch action {
	case "-print":
		return f.printer("\n"), nil
	case "-print0":
		return f.printer("\x00"), nil
	case "-exec":
		return f.parseExec()
	}
	f.depthFirst = true
	return func(file *foundFile) bool {
		switch {
		case file.name == ".":
		case file.isDir && !f.isEmpty(file):
			f.status = f.Failf(1, "find: cannot delete '%s': Directory not empty", file.name)
			return false
		case f.Env.CheckUnlink(file.name) != nil:
			f.status = f.Failf(1, "find: cannot delete '%s': %v", file.name, program.ErrReadOnly)
			return false
		default:
			f.Env.Machine.Disk().Remove(file.diskPath)
		}
		return true
	}, nil
}

func (f *findRun) printer(end string) findExpression {
	return func(file *foundFile) bool {
		f.Printf("%s%s", file.name, end)
		return true
	}
}

// parseExec parses the command of -exec, which ends with ; or with {} +.
func (f *findRun) parseExec() (findExpression, error) {
	args := f.unparsed
	for i := 1; i < len(args); i++ {
		f.unparsed = args[i+1:]
		if args[i] == ";" {
			return func(file *foundFile) bool {
				command := slices.Clone(args[:i])
				for j := range command {
					command[j] = strings.ReplaceAll(command[j], "{}", file.name)
				}
				return f.execute(command)
			}, nil
		}
		if args[i] == "+" && args[i-1] == "{}" {
			batch := &findBatch{command: args[:i-1]}
			f.batches = append(f.batches, batch)
			return func(file *foundFile) bool {
				batch.files = append(batch.files, file.name)
				return true
			}, nil
		}
	}
	return nil, errors.New("missing argument to `-exec'")
}

// execute runs a command and reports whether it succeeded.
func (f *findRun) execute(command []string) bool {
	return f.Exec(f.Proc, f.Env.Clone(), command, f.Streams) == 0
}

package shellutils

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"mvdan.cc/sh/v3/expand"
	"mvdan.cc/sh/v3/syntax"

	"ksim/sim"
	"ksim/sim/userland/program"
)

// builtins returns small commands that act on the session rather than on files. Builtins that need access to the
// interpreter are in package bash.
func builtins() []*program.Program {
	return []*program.Program{
		{Name: "echo", Usage: "echo [-n] [-e] TEXT...", Help: "print text", Run: echo},
		{Name: "printf", Usage: "printf [-v NAME] FORMAT [TEXT...]", Help: "print formatted text", Run: printf},
		{Name: "sleep", Usage: "sleep TIME", Help: "wait, in virtual time: 30, 30s, 5m", Run: sleep},
		{Name: "date", Usage: "date [-u] [-d TIME] [-s TIME] [-I] [+FORMAT]", Help: "show or set the machine's clock",
			Run: date},
		{Name: "cd", Usage: "cd [DIR]", Help: "change the directory", Run: cd},
		{Name: "pwd", Usage: "pwd", Help: "the current directory", Run: func(c *program.Call) int {
			c.Printf("%s\n", c.Env.Dir)
			return 0
		}},
		{Name: "hostname", Usage: "hostname [-s] [-f] [-i] [-I]", Help: "the machine's name or addresses", Run: hostname},
		{Name: "whoami", Usage: "whoami", Help: "the current user: root", Run: whoami},
		{Name: "printenv", Usage: "printenv [NAME...]", Help: "print variables of the environment", Run: printenv},
		{Name: "clear", Usage: "clear", Help: "clear the screen", Run: func(c *program.Call) int {
			c.Printf("\x1b[H\x1b[2J\x1b[3J")
			return 0
		}},
		{Name: "id", Usage: "id [-u] [-g] [-n]", Help: "the current user's number: 0 is root", Run: runIDCommand},
		{Name: "which", Usage: "which COMMAND...", Help: "show where a command is installed", Run: which},
		{Name: "true", Usage: "true", Help: "succeed", Run: func(*program.Call) int { return 0 }},
		{Name: "false", Usage: "false", Help: "fail", Run: func(*program.Call) int { return 1 }},
		{Name: "exit", Usage: "exit [STATUS]", Help: "end the script, or leave a machine after ssh", Run: exit},
	}
}

func whoami(c *program.Call) int {
	if uid := c.Env.User.UID; uid != 0 {
		return c.Failf(1, "whoami: cannot find name for user ID %d", uid)
	}
	c.Printf("root\n")
	return 0
}

func printenv(c *program.Call) (status int) {
	if len(c.Args) == 1 {
		return env(c)
	}
	for _, name := range c.Args[1:] {
		if value, set := c.Env.Getenv(name); set {
			c.Printf("%s\n", value)
		} else {
			status = 1
		}
	}
	return status
}

func runIDCommand(c *program.Call) int {
	user := c.Env.User
	list := func(root, separator string, ids ...int64) string {
		words := make([]string, len(ids))
		for i, id := range ids {
			words[i] = strconv.FormatInt(id, 10)
			if id == 0 {
				words[i] = root
			}
		}
		return strings.Join(words, separator)
	}
	groups := slices.Compact(append([]int64{user.GID}, user.Groups...))
	switch words := program.JoinArgs(c.Args[1:]); words {
	case "":
		c.Printf("uid=%s gid=%s groups=%s\n", list("0(root)", "", user.UID), list("0(root)", "", user.GID),
			list("0(root)", ",", groups...))
	case "-u":
		c.Printf("%d\n", user.UID)
	case "-g":
		c.Printf("%d\n", user.GID)
	case "-G":
		c.Printf("%s\n", list("0", " ", groups...))
	case "-un", "-u -n":
		c.Printf("%s\n", list("root", "", user.UID))
	case "-gn", "-g -n":
		c.Printf("%s\n", list("root", "", user.GID))
	default:
		return c.Refusef(1, "id: %s is not modelled by ksim", words)
	}
	return 0
}

func exit(c *program.Call) int {
	c.ExitShell = true
	if len(c.Args) < 2 {
		return c.Env.LastExitStatus
	}
	status, err := strconv.Atoi(c.Args[1])
	if err != nil {
		return c.Failf(program.ExitUsage, "bash: exit: %s: numeric argument required", c.Args[1])
	}
	return status & 255
}

var echoOptionsPattern = regexp.MustCompile(`^-[neE]+$`)

func echo(c *program.Call) int {
	args := c.Args[1:]
	end := "\n"
	escapes := false
	for ; len(args) > 0 && echoOptionsPattern.MatchString(args[0]); args = args[1:] {
		for _, option := range args[0][1:] {
			if option == 'n' {
				end = ""
			} else {
				escapes = option == 'e'
			}
		}
	}
	text := program.JoinArgs(args)
	if escapes {
		var stopped bool
		if text, stopped = expandArgumentEscapes(text, echoEscapePattern); stopped {
			end = ""
		}
	}
	c.Printf("%s%s", text, end)
	return 0
}

func printf(c *program.Call) int {
	args := c.Args[1:]
	into := ""
	if len(args) > 2 && args[0] == "-v" {
		into, args = args[1], args[2:]
	}
	if len(args) > 0 && args[0] == "--" {
		args = args[1:]
	}
	if len(args) == 0 {
		return c.Failf(program.ExitUsage, "printf: usage: printf [-v var] format [arguments]")
	}
	text, err := formatPrintf(args[0], args[1:])
	if into != "" {
		c.Env.AssignVar(into, text)
	} else {
		c.Printf("%s", text)
	}
	if err != nil {
		return c.Failf(1, "bash: printf: %v", err)
	}
	return 0
}

// printfConversionPattern matches a printf conversion: flags, width, precision and verb.
var printfConversionPattern = regexp.MustCompile(`%([-+ #0]*)(\*|\d+)?(?:\.(\*|\d+))?([a-zA-Z%])`)

// formatPrintf formats args like printf(1), reusing the format until all arguments are consumed.
func formatPrintf(layout string, args []string) (string, error) {
	next := func() string {
		if len(args) == 0 {
			return ""
		}
		arg := args[0]
		args = args[1:]
		return arg
	}
	var all strings.Builder
	var problem error
	for {
		before, at := len(args), 0
		for _, m := range printfConversionPattern.FindAllStringSubmatchIndex(layout, -1) {
			all.WriteString(expandEscapes(layout[at:m[0]]))
			at = m[1]
			options := "%" + layout[m[2]:m[3]]
			for i, mark := range []string{"", "."} {
				if from, to := m[4+2*i], m[5+2*i]; from >= 0 {
					value := layout[from:to]
					if value == "*" {
						value = next()
					}
					options += mark + value
				}
			}
			text, err := formatPrintfConversion(options, layout[m[8]], next)
			all.WriteString(text)
			if errors.Is(err, errOutputStopped) {
				return all.String(), problem
			}
			problem = cmp.Or(problem, err)
		}
		all.WriteString(expandEscapes(layout[at:]))
		if len(args) == 0 || len(args) == before {
			return all.String(), problem
		}
	}
}

// errOutputStopped means that the argument of %b contained \c, after which printf prints nothing more.
var errOutputStopped = errors.New("output stopped")

// formatPrintfConversion formats a single printf conversion, taking its argument from next.
func formatPrintfConversion(options string, verb byte, next func() string) (string, error) {
	switch verb {
	case '%':
		return "%", nil
	case 's':
		return fmt.Sprintf(options+"s", next()), nil
	case 'b':
		text, stopped := expandArgumentEscapes(next(), printfEscapePattern)
		if stopped {
			return fmt.Sprintf(options+"s", text), errOutputStopped
		}
		return fmt.Sprintf(options+"s", text), nil
	case 'q':
		quoted, err := syntax.Quote(next(), syntax.LangBash)
		return fmt.Sprintf(options+"s", quoted), err
	case 'c':
		arg := next()
		return fmt.Sprintf(options+"s", arg[:min(1, len(arg))]), nil
	case 'd', 'i', 'u', 'x', 'X', 'o':
		if verb == 'i' || verb == 'u' {
			verb = 'd'
		}
		arg := next()
		n, err := strconv.ParseInt(cmp.Or(arg, "0"), 0, 64)
		if err != nil {
			n, _ = strconv.ParseInt(leadingInteger.FindString(arg), 0, 64) // like bash, print the valid part, or else 0
			err = fmt.Errorf("%s: invalid number", arg)
		}
		return fmt.Sprintf(options+string(verb), n), err
	case 'f', 'e', 'g':
		arg := next()
		n, err := strconv.ParseFloat(cmp.Or(arg, "0"), 64)
		if err != nil {
			err = fmt.Errorf("%s: invalid number", arg)
		}
		return fmt.Sprintf(options+string(verb), n), err
	}
	return "", sim.Refusalf("`%c': invalid format character, or one that is not modelled by ksim", verb)
}

var leadingInteger = regexp.MustCompile(`^[-+]?\d+`)

// expandEscapes interprets the backslash escapes of a printf format, such as \n.
func expandEscapes(text string) string {
	if !strings.Contains(text, `\`) {
		return text
	}
	formatted, _, _ := expand.Format(&expand.Config{}, text, nil) // cannot fail: without arguments, % is an ordinary character
	return formatted
}

// The escapes of echo -e and of printf %b. They differ in that an octal number needs a leading zero only in echo.
var (
	echoEscapePattern   = regexp.MustCompile(`\\([abceEfnrtv\\]|0[0-7]{0,3}|[xuU][[:xdigit:]]+)`)
	printfEscapePattern = regexp.MustCompile(echoEscapePattern.String() + `|\\[1-7][0-7]{0,2}`)
)

// expandArgumentEscapes interprets the escapes that match a pattern. stopped is true if the text was cut off at \c, which ends all output.
func expandArgumentEscapes(text string, escapes *regexp.Regexp) (expanded string, stopped bool) {
	var out strings.Builder
	at := 0
	for _, match := range escapes.FindAllStringIndex(text, -1) {
		out.WriteString(text[at:match[0]])
		at = match[1]
		escape := text[match[0]:at]
		if escape == `\c` {
			return out.String(), true
		}
		if digits, isOctal := strings.CutPrefix(escape, `\0`); isOctal && digits != "" {
			escape = `\` + digits
		}
		out.WriteString(expandEscapes(escape))
	}
	return out.String() + text[at:], false
}

func sleep(c *program.Call) int {
	if len(c.Args) < 2 {
		return c.Failf(1, "sleep: missing operand")
	}
	total := time.Duration(0)
	for _, text := range c.Args[1:] {
		length, ok := ParseSleep(text)
		if !ok {
			return c.Failf(1, "sleep: invalid time interval '%s'", text)
		}
		if length == sim.NoTimeout {
			_, _ = sim.NewFuture[bool]().Await(c.Proc, sim.NoTimeout) // block until the process is terminated
		}
		total += length
	}
	if grant := c.Env.Grant; grant != nil && grant.OnSleep != nil {
		onEnd := grant.OnSleep(total)
		defer onEnd()
	}
	c.Proc.Sleep(total)
	return 0
}

// ParseSleep parses a duration argument of sleep or timeout, and reports whether it is valid. "infinity" and huge numbers
// yield sim.NoTimeout.
func ParseSleep(text string) (time.Duration, bool) {
	const day = 24 * time.Hour
	const longerThanAnyRun = 3650 * day
	units := map[string]time.Duration{"": time.Second, "s": time.Second, "m": time.Minute, "h": time.Hour, "d": day}
	number := strings.TrimRight(text, "smhd")
	unit, isUnit := units[text[len(number):]]
	count, err := strconv.ParseFloat(number, 64)
	switch {
	case !isUnit || errors.Is(err, strconv.ErrSyntax): // ksim also accepts Go's durations, such as 1m30s and 500ms
		length, err := time.ParseDuration(text)
		return length, err == nil && length >= 0
	case count < 0 || math.IsNaN(count) || strings.Contains(number, "_"):
		return 0, false
	case count > float64(longerThanAnyRun/unit): // float: an exact comparison
		return sim.NoTimeout, true
	}
	return time.Duration(math.Round(count * float64(unit))), true // float: a single multiplication rounds the same way on all CPUs
}

func cd(c *program.Call) int {
	dir := program.HomeDir
	if len(c.Args) > 1 {
		dir = c.Env.Abs(cmp.Or(c.Args[1], "."))
		if c.Args[1] == "-" {
			dir = c.Env.VarValue("OLDPWD")
		}
	}
	switch {
	case dir == "":
		return c.Failf(1, "bash: cd: OLDPWD not set")
	case c.Env.IsDir(c.Env.PathOnMachine(dir)):
	case c.Env.Machine.Disk().Exists(c.Env.PathOnMachine(dir)):
		return c.Failf(1, "bash: cd: %s: Not a directory", c.Args[1])
	default:
		return c.Failf(1, "bash: cd: %s: No such file or directory", c.Args[1])
	}
	c.Env.ExportVar("OLDPWD", c.Env.Dir)
	c.Env.Dir = dir
	c.Env.ExportVar("PWD", dir)
	return 0
}

func which(c *program.Call) int {
	status := 0
	for _, name := range c.Args[1:] {
		builtin := c.FindProgram(name)
		if builtin != nil && builtin.Run == nil || program.IsPartOfShell(name) {
			builtin = nil
		}
		if file, found := c.Env.LookPath(name, builtin); found {
			c.Printf("%s\n", file)
		} else {
			status = 1
		}
	}
	return status
}

// hostname prints the name or the addresses of the machine or pod (hostname(1), 3.23).
func hostname(c *program.Call) int {
	m := c.Env.Machine
	name := m.Name
	if c.Env.ContainerToHostPath != nil { // in a container, use the container's host name
		name = c.Env.VarValue("HOSTNAME")
	}
	_, floating := m.FloatingIPs()
	addresses := append([]string{m.IP()}, floating...)
	if c.Env.PodIP != "" {
		addresses = []string{c.Env.PodIP}
	}
	switch args := program.JoinArgs(c.Args[1:]); args {
	case "", "-s", "--short", "-f", "--fqdn", "--long":
		c.Printf("%s\n", name)
	case "-i", "--ip-address":
		c.Printf("%s\n", addresses[0])
	case "-I", "--all-ip-addresses":
		c.Printf("%s \n", strings.Join(addresses, " "))
	default:
		return c.Refusef(1, "hostname %s is not modelled by ksim; there are -s, -f, -i and -I", args)
	}
	return 0
}

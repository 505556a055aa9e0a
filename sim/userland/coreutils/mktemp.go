package coreutils

import (
	"path"
	"strings"

	"ksim/sim/hardware"
	"ksim/sim/userland/program"
)

// mktemp creates a file or directory, replacing the Xs in the template with random characters (mktemp(1), coreutils
// 9.4).
func mktemp(c *programCall) int {
	o := newCommandFlags(c)
	directory, dry := o.defineBool("d", "directory"), o.defineBool("u", "dry-run")
	o.defineBool("q", "quiet")
	inTemporary := o.defineBool("t", "temporary")
	dir := o.StringP("tmpdir", "p", "", "")
	o.Lookup("tmpdir").NoOptDefVal = "/tmp"
	suffix := o.String("suffix", "", "")
	for i, arg := range c.Args {
		if arg == "-p" && i+1 < len(c.Args) { // -p accepts its directory as a separate argument, unlike --tmpdir
			c.Args = append(append(append([]string(nil), c.Args[:i]...), "-p="+c.Args[i+1]), c.Args[i+2:]...)
			break
		}
	}
	args, ok := o.parse(1)
	switch {
	case !ok:
		return 1
	case len(args) > 1:
		return c.Failf(1, "mktemp: too many templates\nTry 'mktemp --help' for more information.")
	}
	template := "tmp.XXXXXXXXXX"
	if len(args) == 1 {
		template = args[0]
	}
	if (len(args) == 0 || *inTemporary) && *dir == "" {
		*dir = c.Env.VarValue("TMPDIR")
		if *dir == "" {
			*dir = "/tmp"
		}
	}
	if *suffix == "" {
		last := strings.LastIndexByte(template, 'X') + 1
		template, *suffix = template[:last], template[last:]
	}
	stem := strings.TrimRight(template, "X")
	if len(template)-len(stem) < 3 {
		return c.Failf(1, "mktemp: too few X's in template '%s'", template+*suffix)
	}
	const letters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"
	random := c.Proc.Kernel().Rand("shell")
	disk := c.Env.Machine.Disk()
	for {
		name := []byte(template)
		for i := len(stem); i < len(name); i++ {
			name[i] = letters[random.IntN(len(letters))]
		}
		tempPath := path.Join(*dir, string(name)+*suffix)
		full := c.Env.PathOnMachine(tempPath)
		what := "file"
		if *directory {
			what = "directory"
		}
		switch {
		case disk.Exists(full):
			continue
		case !c.Env.IsDir(path.Dir(full)):
			return c.Failf(1, "mktemp: failed to create %s via template '%s': No such file or directory", what,
				path.Join(*dir, template+*suffix))
		case *dry:
		case c.Env.CheckWrite(tempPath) != nil:
			return c.Failf(1, "mktemp: failed to create %s via template '%s': %v", what, path.Join(*dir, template+*suffix),
				program.ErrReadOnly)
		case *directory:
			disk.MakeDir(full)
			disk.SetMode(full, hardware.PrivateDirMode)
		case disk.WriteWithMode(full, hardware.FileBytes(nil), hardware.PrivateFileMode) != nil:
			return c.Failf(1, "mktemp: failed to create file via template '%s': No space left on device",
				path.Join(*dir, template+*suffix))
		}
		c.Printf("%s\n", tempPath)
		return 0
	}
}

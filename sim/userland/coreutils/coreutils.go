package coreutils

import (
	"github.com/spf13/pflag"

	"ksim/sim/userland/program"
)

// Models the commands of coreutils 9, grep 3, findutils and sed 4 (their manuals) as far as runbooks use them. Leaves
// out: owners, the effect of permissions other than execute (every user is root), hard links, links to directories, timestamps other
// than the modification time of files, and the 4 KiB buffering of output to a pipe (commands behave like grep --line-buffered or sed -u).

type programCall = program.Call

// Programs returns the commands, in the order in which help lists them.
func Programs() []*program.Program {
	return []*program.Program{
		{Name: "cat", Usage: "cat [-n] [-A] [FILE...]", Help: "print files", Run: cat},
		{Name: "ls", Usage: "ls [-l] [-h] [-a] [-1] [-t] [-S] [-d] [-R] [FILE...]", Help: "list files", Run: ls},
		{Name: "du", Usage: "du [-s] [-h] [-a] [-c] [-d DEPTH] [FILE...]", Help: "show disk usage of files and directories", Run: du},
		{Name: "cp", Usage: "cp [-r] FILE... TO", Help: "copy files", Run: cp},
		{Name: "mv", Usage: "mv FILE... TO", Help: "rename files and directories", Run: mv},
		{Name: "rm", Usage: "rm [-r] [-f] FILE...", Help: "remove files", Run: rm},
		{Name: "mkdir", Usage: "mkdir [-p] DIR...", Help: "create directories", Run: mkdir},
		{Name: "rmdir", Usage: "rmdir DIR...", Help: "remove empty directories", Run: rmdir},
		{Name: "touch", Usage: "touch FILE...", Help: "create files, or update their time", Run: touch},
		{Name: "install", Usage: "install [-m MODE] FILE... TO", Help: "copy files and set their mode", Run: runInstallCommand},
		{Name: "mktemp", Usage: "mktemp [-d] [-u] [-p DIR] [-t] [TEMPLATE]",
			Help: "create a file with a unique name", Run: mktemp},
		{Name: "dd", Usage: "dd [if=FILE] [of=FILE] [bs=N] [count=N] [skip=N] [seek=N] [conv=notrunc]", Help: "copy blocks",
			Run: dd},
		{Name: "fallocate", Usage: "fallocate -l SIZE FILE", Help: "give a file a size, which takes disk space", Run: fallocate},
		{Name: "truncate", Usage: "truncate -s [+|-]SIZE FILE...", Help: "cut a file, or extend it without taking space", Run: truncate},
		{Name: "readlink", Usage: "readlink [-f] FILE...", Help: "show where a symbolic link leads", Run: readlink},
		{Name: "sync", Usage: "sync [-d] [-f] [FILE...]", Help: "write what is only in memory to the disk", Run: syncFiles},
		{Name: "chmod", Usage: "chmod MODE FILE...", Help: "make files executable; root ignores other modes", Run: chmod},
		{Name: "chown", Usage: "chown OWNER FILE...", Help: "change owners; no effect here, as every user is root",
			Run: chmod},
		{Name: "chgrp", Usage: "chgrp GROUP FILE...", Help: "change groups; no effect here, as with chown", Run: chmod},
		{Name: "ln", Usage: "ln [-s] [-f] FILE... [TO]", Help: "make symbolic links to files; other links become copies", Run: ln},
		{Name: "stat", Usage: "stat -c FORMAT FILE...", Help: "show %n %s %F %a %u %g %U %G %Y of files", Run: stat},
		{Name: "find", Usage: "find [DIR...] [-name GLOB] [-type f|d] [-maxdepth N] [-mtime N] [-delete] [-exec COMMAND {} +]",
			Help: "search for files", Run: find},
		{Name: "grep", Usage: "grep [-i] [-v] [-c] [-q] [-E] [-F] [-o] [-w] [-n] [-r] [-A N] [-B N] PATTERN [FILE...]",
			Help: "print lines that match", Run: grep},
		{Name: "egrep", Usage: "egrep ...", Help: "the same as grep -E", Run: egrepOrFgrep},
		{Name: "fgrep", Usage: "fgrep ...", Help: "the same as grep -F", Run: egrepOrFgrep},
		{Name: "sed", Usage: "sed [-n] [-E] [-i[SUFFIX]] SCRIPT [FILE...]", Help: "edit text: s d p a i c q = y, addresses",
			Run: sed},
		{Name: "awk", Usage: "awk [-F C] [-v NAME=VALUE] PROGRAM [FILE...]", Help: "process the fields of each line",
			Run: awk},
		{Name: "jq", Usage: "jq [-r] [-c] [-s] [-n] [-e] [--arg NAME VALUE] FILTER [FILE...]",
			Help: "filter JSON; object keys are always sorted", Run: jq},
		{Name: "yq", Usage: "yq [-i] [-o json] [-P] [-e] EXPRESSION [FILE...]", Help: "read and edit YAML (mikefarah's yq)", Run: yq},
		{Name: "head", Usage: "head [-n N] [-c N] [FILE...]", Help: "the first lines", Run: head},
		{Name: "tail", Usage: "tail [-n N] [-c N] [-f|-F] [FILE...]", Help: "the last lines; -f follows the file, -F also waits for it", Run: tail},
		{Name: "sort", Usage: "sort [-b] [-n] [-r] [-u] [-h] [-k N] [-t C] [FILE...]", Help: "sort lines", Run: sortLines},
		{Name: "uniq", Usage: "uniq [-c] [-d] [FILE]", Help: "remove repeated lines", Run: uniq},
		{Name: "comm", Usage: "comm [-1] [-2] [-3] FILE FILE", Help: "compare two sorted files", Run: comm},
		{Name: "strings", Usage: "strings [-n N] [FILE...]", Help: "the readable text in binary data", Run: runStringsCommand},
		{Name: "uname", Usage: "uname [-a] [-s] [-n] [-r] [-m]", Help: "the kernel and the processor", Run: uname},
		{Name: "cut", Usage: "cut -d C -f LIST [FILE...]", Help: "select fields of each line", Run: cut},
		{Name: "tr", Usage: "tr [-d] [-s] SET [SET]", Help: "replace characters", Run: tr},
		{Name: "wc", Usage: "wc [-l] [-w] [-c] [FILE...]", Help: "count lines, words, bytes", Run: wc},
		{Name: "tee", Usage: "tee [-a] FILE...", Help: "write to files and to the output", Run: tee},
		{Name: "diff", Usage: "diff [-u] [-q] [-r] [-N] [-w] [-i] FILE FILE", Help: "how files differ", Run: diff},
		{Name: "paste", Usage: "paste [-s] [-d C] [FILE...]", Help: "join lines", Run: paste},
		{Name: "column", Usage: "column -t [-s C] [FILE...]", Help: "align fields in columns", Run: transformLines},
		{Name: "nl", Usage: "nl [FILE...]", Help: "number lines", Run: transformLines},
		{Name: "tac", Usage: "tac [FILE...]", Help: "lines from the last to the first", Run: transformLines},
		{Name: "rev", Usage: "rev [FILE...]", Help: "reverse each line", Run: transformLines},
		{Name: "base64", Usage: "base64 [-d] [-w N] [FILE]", Help: "encode data as text", Run: runBase64},
		{Name: "sha256sum", Usage: "sha256sum [-c] [FILE...]", Help: "checksums", Run: checksum},
		{Name: "md5sum", Usage: "md5sum [-c] [FILE...]", Help: "checksums", Run: checksum},
		{Name: "seq", Usage: "seq [-w] [-s C] [FIRST [STEP]] LAST", Help: "count", Run: seq},
		{Name: "yes", Usage: "yes [TEXT]", Help: "repeat a line forever, into a pipe or a file", Run: yes},
		{Name: "basename", Usage: "basename PATH [SUFFIX]", Help: "a path's last part", Run: basename},
		{Name: "dirname", Usage: "dirname PATH", Help: "a path without its last part", Run: basename},
		{Name: "expr", Usage: "expr A + B", Help: "calculate; $((...)) can do more", Run: expr},
	}
}

// commandFlags is the flag set of one command invocation. An undefined flag is reported as not modeled.
type commandFlags struct {
	*pflag.FlagSet
	call *programCall
}

func newCommandFlags(c *programCall) commandFlags {
	flags := pflag.NewFlagSet(c.Args[0], pflag.ContinueOnError)
	flags.SortFlags = false
	return commandFlags{flags, c}
}

// defineBool defines a boolean flag with a one-letter and a long name.
func (f commandFlags) defineBool(letter, name string) *bool { return f.BoolP(name, letter, false, "") }

// parse parses the flags and returns the positional arguments. On failure it prints an error and returns false. The argument is
// unused: it only documents the caller's exit status for that case.
func (f commandFlags) parse(_ int) (args []string, ok bool) {
	ok = f.call.ParseFlags(f.FlagSet, f.call.Args[1:])
	return f.Args(), ok
}

func printLines(c *programCall, list []string) {
	for _, line := range list {
		c.Printf("%s\n", line)
	}
}

package coreutils

import (
	"bytes"
	"fmt"
	"regexp"
	"strings"

	"ksim/sim"
)

// tr translates, deletes and squeezes characters. Like GNU tr, it works on bytes.
func tr(c *programCall) int {
	o := newCommandFlags(c)
	remove, squeeze := o.defineBool("d", "delete"), o.defineBool("s", "squeeze-repeats")
	complement := o.defineBool("c", "complement")
	o.BoolVarP(complement, "Complement", "C", false, "")
	args, ok := o.parse(1)
	if !ok {
		return 1
	}
	if len(args) == 0 || len(args) == 1 && !*remove && !*squeeze {
		return c.Failf(1, "tr: missing operand")
	}
	sets := make([][]byte, len(args))
	for i, arg := range args {
		var err error
		if sets[i], err = expandCharSet(arg); err != nil {
			return c.Failf(1, "tr: %v", err)
		}
	}
	if *complement {
		listed := sets[0]
		sets[0] = bytesWhere(func(b byte) bool { return bytes.IndexByte(listed, b) < 0 })
	}
	filterBytes(c, sets[0], sets[len(sets)-1], *remove, *squeeze)
	return 0
}

// filterBytes copies stdin to stdout, translating the bytes in the set "from" to those in the set "to", or deleting them if remove is true.
// If squeeze is true, it collapses runs of any byte in "to".
func filterBytes(c *programCall, from, to []byte, remove, squeeze bool) {
	var isInFirstSet [256]bool
	var translated [256]byte
	for i, b := range from {
		isInFirstSet[b] = true
		translated[b] = b
		if len(to) > 0 {
			translated[b] = to[min(i, len(to)-1)]
		}
	}
	last := -1
	for text := c.Stdin.ReadAvailable(c.Proc); text != ""; text = c.Stdin.ReadAvailable(c.Proc) {
		var out []byte
		for _, b := range []byte(text) {
			if isInFirstSet[b] && remove {
				continue
			}
			if isInFirstSet[b] {
				b = translated[b]
			}
			if !squeeze || int(b) != last || bytes.IndexByte(to, b) < 0 {
				out = append(out, b)
			}
			last = int(b)
		}
		c.Printf("%s", out)
		if c.IsStdoutPiped() {
			c.Proc.Sleep(0) // yield so that the reader of the pipe can run
		}
	}
}

// bytesWhere returns all byte values that satisfy the condition, in ascending order.
func bytesWhere(condition func(byte) bool) []byte {
	var all []byte
	for b := range 256 {
		if condition(byte(b)) {
			all = append(all, byte(b))
		}
	}
	return all
}

var (
	trCharClassPattern    = regexp.MustCompile(`^\[:[a-z]+:\]`)
	trRepeatOrEquivalence = regexp.MustCompile(`^\[((\\[0-7]+|\\?.)\*\d*|=.=)\]`)
)

// expandCharSet returns the bytes in a set of tr, which may contain escapes, ranges such as a-z and classes such as [:alpha:].
func expandCharSet(set string) ([]byte, error) {
	var all []byte
	for set != "" {
		if construct := trRepeatOrEquivalence.FindString(set); construct != "" {
			return nil, sim.Refusalf("%s is not modelled by ksim", construct)
		}
		if class := trCharClassPattern.FindString(set); class != "" {
			members, err := regexp.Compile("[" + class + "]")
			if err != nil {
				return nil, fmt.Errorf("invalid character class '%s'", strings.Trim(class, "[:]"))
			}
			all = append(all, bytesWhere(func(b byte) bool { return members.Match([]byte{b}) })...)
			set = set[len(class):]
			continue
		}
		first, rest := cutSetCharacter(set)
		last := first
		if len(rest) > 1 && rest[0] == '-' {
			last, rest = cutSetCharacter(rest[1:])
		}
		if last < first {
			return nil, fmt.Errorf("range-endpoints of '%c-%c' are in reverse collating sequence order", first, last)
		}
		all = append(all, bytesWhere(func(b byte) bool { return first <= b && b <= last })...)
		set = rest
	}
	return all, nil
}

// cutSetCharacter returns the first character of a set of tr, which may be written as an escape, and the rest of the set.
func cutSetCharacter(set string) (first byte, rest string) {
	if escape := trEscape.FindString(set); escape != "" {
		return decodeEscape(escape), set[len(escape):]
	}
	return set[0], set[1:]
}

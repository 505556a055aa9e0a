package coreutils

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"ksim/sim/userland/program"
)

func sortLines(c *programCall) int {
	o := newCommandFlags(c)
	orderings := map[rune]*bool{'n': o.defineBool("n", "numeric-sort"), 'r': o.defineBool("r", "reverse"),
		'h': o.defineBool("h", "human-numeric-sort"), 'f': o.defineBool("f", "ignore-case"), 'V': o.defineBool("V", "version-sort"),
		'b': o.defineBool("b", "ignore-leading-blanks")}
	unique := o.defineBool("u", "unique")
	stable := o.defineBool("s", "stable")
	definitions, separator := o.StringArrayP("key", "k", nil, ""), o.StringP("field-separator", "t", "", "")
	files, ok := o.parse(exitCodeSeriousError)
	if !ok {
		return exitCodeSeriousError
	}
	global := ""
	for _, letter := range "nrhfVb" {
		if *orderings[letter] {
			global += string(letter)
		}
	}
	keys := []sortKey{{ordering: global}}
	if len(*definitions) > 0 {
		keys = nil
	}
	for _, definition := range *definitions {
		key, ok := parseSortKey(definition, global)
		switch {
		case !ok:
			return c.Refusef(exitCodeSeriousError, "sort: invalid field specification '%s' (or not modelled by ksim)", definition)
		case key.firstField == 0:
			return c.Failf(exitCodeSeriousError, "sort: field number is zero: invalid field specification '%s'", definition)
		}
		keys = append(keys, key)
	}
	text, ok := c.ReadLineInputs(files)
	if !ok {
		return exitCodeSeriousError
	}
	compareKeys := func(a, b string) int {
		for _, key := range keys {
			if order := key.compare(key.textIn(a, *separator), key.textIn(b, *separator)); order != 0 {
				return order
			}
		}
		return 0
	}
	lines := program.SplitLines(text)
	slices.SortStableFunc(lines, func(a, b string) int {
		switch order := compareKeys(a, b); {
		case order != 0 || *unique || *stable:
			return order
		case *orderings['r']:
			return cmp.Compare(b, a)
		}
		return cmp.Compare(a, b)
	})
	if *unique {
		lines = slices.CompactFunc(lines, func(a, b string) bool { return compareKeys(a, b) == 0 })
	}
	printLines(c, lines)
	return 0
}

// sortKey is a parsed -k option.
type sortKey struct {
	firstField, lastField int // 1-based field numbers; first is 0 for the whole line, and last is 0 for the end of the line
	// firstChar and lastChar are 1-based character positions within the key's first and last field; 0 means the whole field.
	firstChar, lastChar int
	ordering            string // the letters of the options that apply, such as "nr"
}

// sortKeyPattern matches FIELD[.CHARACTER][OPTIONS][,FIELD[.CHARACTER][OPTIONS]].
var sortKeyPattern = regexp.MustCompile(`^(\d{1,9})(?:\.(\d{1,9}))?([nrhfVbd]*)(?:,([1-9]\d{0,8})(?:\.(\d{1,9}))?([nrhfVbd]*))?$`)

// parseSortKey parses the value of -k. A key without options of its own gets the global ones.
func parseSortKey(definition, globalOrdering string) (key sortKey, ok bool) {
	match := sortKeyPattern.FindStringSubmatch(definition)
	if match == nil {
		return key, false
	}
	number := func(digits string) int {
		n, _ := strconv.Atoi(digits) // 0 if the number is missing
		return n
	}
	return sortKey{firstField: number(match[1]), firstChar: number(match[2]), lastField: number(match[4]), lastChar: number(match[5]),
		ordering: cmp.Or(match[3]+match[6], globalOrdering)}, true
}

// textIn returns the part of a line that the key selects. An empty separator stands for white space.
func (k sortKey) textIn(line, separator string) string {
	fields := []string{line}
	if k.firstField > 0 {
		fields = splitSortFields(line, separator)
	}
	first, last := max(k.firstField, 1), min(cmp.Or(k.lastField, len(fields)), len(fields))
	if first > last {
		return ""
	}
	if strings.Contains(k.ordering, "b") {
		fields[first-1] = strings.TrimLeft(fields[first-1], " \t")
	}
	if k.lastChar > 0 && last == k.lastField {
		length := k.lastChar
		if strings.Contains(k.ordering, "b") {
			length += len(fields[last-1]) - len(strings.TrimLeft(fields[last-1], " \t"))
		}
		fields[last-1] = fields[last-1][:min(length, len(fields[last-1]))]
	}
	if k.firstChar > 1 {
		fields[first-1] = fields[first-1][min(k.firstChar-1, len(fields[first-1])):]
	}
	return strings.Join(fields[first-1:last], separator)
}

// splitSortFields splits a line at the separator. Without one, a field includes the blanks before it.
func splitSortFields(line, separator string) []string {
	if separator != "" {
		return strings.Split(line, separator)
	}
	var fields []string
	for line != "" {
		word := strings.TrimLeft(line, " \t")
		end := len(line)
		if i := strings.IndexAny(word, " \t"); i >= 0 {
			end = len(line) - len(word) + i
		}
		fields, line = append(fields, line[:end]), line[end:]
	}
	return fields
}

// nonDictionaryCharPattern matches the characters that the option d ignores.
var nonDictionaryCharPattern = regexp.MustCompile(`[^[:alnum:][:blank:]]`)

// compare orders two lines by this key. a and b are the parts of the lines that the key selects.
func (k sortKey) compare(a, b string) int {
	has := func(letter rune) bool { return strings.ContainsRune(k.ordering, letter) }
	if has('r') {
		a, b = b, a
	}
	if has('d') {
		a, b = nonDictionaryCharPattern.ReplaceAllString(a, ""), nonDictionaryCharPattern.ReplaceAllString(b, "")
	}
	switch {
	case has('V'):
		return compareVersions(a, b)
	case has('n'), has('h'):
		return compareNumbers(a, b, has('h'))
	case has('f'):
		return cmp.Compare(strings.ToUpper(a), strings.ToUpper(b))
	}
	return cmp.Compare(a, b)
}

// compareNumbers compares the numeric prefixes of two strings. If units is true, size suffixes count, so 2M sorts
// before 1G.
func compareNumbers(a, b string, units bool) int {
	a, b = strings.TrimSpace(a), strings.TrimSpace(b)
	negative := strings.HasPrefix(a, "-")
	switch {
	case negative && strings.HasPrefix(b, "-"):
		a, b = b[1:], a[1:]
	case negative:
		return -1
	case strings.HasPrefix(b, "-"):
		return 1
	}
	x, y := leadingDigits(a), leadingDigits(b)
	a, b = a[len(x):], b[len(y):]
	var fractionA, fractionB string
	if rest, ok := strings.CutPrefix(a, "."); ok {
		fractionA = leadingDigits(rest)
		a = rest[len(fractionA):]
	}
	if rest, ok := strings.CutPrefix(b, "."); ok {
		fractionB = leadingDigits(rest)
		b = rest[len(fractionB):]
	}
	order := 0
	if units {
		order = cmp.Compare(sizeSuffixRank(x+fractionA, a), sizeSuffixRank(y+fractionB, b))
	}
	return cmp.Or(order, compareDigits(x, y), cmp.Compare(fractionA, fractionB))
}

// sizeSuffixRank returns the rank of the size suffix (K, M, G, ...) at the start of suffix, which follows the given digits. The rank is 0
// if there is no suffix or the number is zero. Only k may be in lower case, so the m of 250m is not a suffix.
func sizeSuffixRank(digits, suffix string) int {
	switch {
	case suffix == "" || strings.Trim(digits, "0") == "":
		return 0
	case suffix[0] == 'k':
		return 1
	}
	return strings.IndexByte("KMGTPE", suffix[0]) + 1
}

// compareVersions compares version strings, treating runs of digits as numbers, so that v1.9 < v1.10.
func compareVersions(a, b string) int {
	for a != "" && b != "" {
		x, y := leadingDigits(a), leadingDigits(b)
		if x == "" || y == "" {
			if a[0] != b[0] {
				return cmp.Compare(versionRank(a[0]), versionRank(b[0]))
			}
			a, b = a[1:], b[1:]
			continue
		}
		a, b = a[len(x):], b[len(y):]
		if order := compareDigits(x, y); order != 0 {
			return order
		}
	}
	return cmp.Compare(len(a), len(b))
}

// versionRank orders the characters in a version: first ~, then digits and letters, then all others.
func versionRank(ch byte) int {
	switch {
	case ch == '~':
		return -1
	case unicode.IsDigit(rune(ch)) || unicode.IsLetter(rune(ch)):
		return int(ch)
	}
	return int(ch) + 256
}

func compareDigits(a, b string) int {
	a, b = strings.TrimLeft(a, "0"), strings.TrimLeft(b, "0")
	return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b))
}

func leadingDigits(text string) string {
	return text[:len(text)-len(strings.TrimLeft(text, "0123456789"))]
}

package coreutils

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"ksim/sim/userland/program"
)

func sortLines(c *programCall) int {
	o := newCommandFlags(c)
	numeric := o.defineBool("n", "numeric-sort")
	reverse := o.defineBool("r", "reverse")
	unique := o.defineBool("u", "unique")
	human := o.defineBool("h", "human-numeric-sort")
	fold := o.defineBool("f", "ignore-case")
	version := o.defineBool("V", "version-sort")
	stable := o.defineBool("s", "stable")
	key, separator := o.StringP("key", "k", "", ""), o.StringP("field-separator", "t", "", "")
	files, ok := o.parse(exitCodeSeriousError)
	if !ok {
		return exitCodeSeriousError
	}
	field, letters := 0, strings.TrimLeft(*key, "0123456789,.")
	if *key != "" {
		number := (*key)[:len(*key)-len(strings.TrimLeft(*key, "0123456789"))]
		var err error
		if field, err = strconv.Atoi(number); err != nil || field < 1 {
			return c.Failf(exitCodeSeriousError, "sort: invalid number at field start: invalid count at start of '%s'", *key)
		}
	}
	text, ok := c.ReadInputs(files)
	if !ok {
		return exitCodeSeriousError
	}
	// A key with its own modifier letters ignores the global flags.
	has := func(flag *bool, l string) bool { return *flag && letters == "" || strings.Contains(letters, l) }
	of := func(line string) string { return sortKey(line, field, *separator, strings.Contains(*key, ",")) }
	compare := func(a, b string) int {
		a, b = of(a), of(b)
		switch {
		case has(version, "V"):
			return compareVersions(a, b)
		case has(numeric, "n"), has(human, "h"):
			return compareNumbers(a, b, has(human, "h"))
		case has(fold, "f"):
			return cmp.Compare(strings.ToUpper(a), strings.ToUpper(b))
		}
		return cmp.Compare(a, b)
	}
	lines := program.SplitLines(text)
	slices.SortStableFunc(lines, func(a, b string) int {
		order := compare(a, b)
		if has(reverse, "r") {
			order = -order
		}
		if order == 0 && !*unique && !*stable {
			order = cmp.Compare(a, b)
			if *reverse {
				order = -order
			}
		}
		return order
	})
	if *unique {
		lines = slices.CompactFunc(lines, func(a, b string) bool { return compare(a, b) == 0 })
	}
	printLines(c, lines)
	return 0
}

// sortKey returns the part of a line that -k selects: the given field alone, or everything from that field on.
func sortKey(line string, field int, separator string, alone bool) string {
	if field == 0 {
		return line
	}
	parts := strings.Fields(line)
	if separator != "" {
		parts = strings.Split(line, separator)
	}
	switch {
	case field > len(parts):
		return ""
	case alone:
		return parts[field-1]
	}
	return strings.Join(parts[field-1:], " ")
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
		order = cmp.Compare(sizeSuffixRank(a), sizeSuffixRank(b))
	}
	return cmp.Or(order, compareDigits(x, y), cmp.Compare(fractionA, fractionB))
}

// sizeSuffixRank returns the rank of the size suffix (K, M, G, ...) at the start of text, or 0 if there is none.
func sizeSuffixRank(text string) int {
	if text == "" {
		return 0
	}
	return strings.IndexByte("KMGTPE", strings.ToUpper(text)[0]) + 1
}

// compareVersions compares version strings, treating runs of digits as numbers, so that v1.9 < v1.10.
func compareVersions(a, b string) int {
	for a != "" && b != "" {
		x, y := leadingDigits(a), leadingDigits(b)
		if x == "" || y == "" {
			if a[0] != b[0] {
				return cmp.Compare(a[0], b[0])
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

func compareDigits(a, b string) int {
	a, b = strings.TrimLeft(a, "0"), strings.TrimLeft(b, "0")
	return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b))
}

func leadingDigits(text string) string {
	return text[:len(text)-len(strings.TrimLeft(text, "0123456789"))]
}

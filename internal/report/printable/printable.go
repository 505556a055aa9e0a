// Package printable makes untrusted text safe to display. Names, lessons, messages and command output may contain
// escape sequences that clear the screen, or hide or reorder text. These are escaped, as in \x1b or \u202e.
//
// Results contain no invisible characters and no control characters except newlines and tabs. Safe text is returned
// unchanged. The wording is not checked: a lesson may still say "pass".
//
// Commands write standard output and standard error through a Writer, except for output that must arrive unchanged, such as a
// file in a pipe. Reports are sanitized with SanitizeAllStrings before they are laid out.
package printable

import (
	"fmt"
	"io"
	"reflect"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"mvdan.cc/sh/v3/syntax"
)

// EscapeText escapes the control and invisible characters in text, except newlines and tabs.
func EscapeText(text string) string {
	if isPlainASCII(text) {
		return text
	}
	var b strings.Builder
	for i, size := 0, 0; i < len(text); i += size {
		var r rune
		r, size = utf8.DecodeRuneInString(text[i:])
		switch {
		case r == '\r' && strings.HasPrefix(text[i+1:], "\n"): // Drop the CR of a CRLF line ending.
		case r == utf8.RuneError && size == 1:
			fmt.Fprintf(&b, `\x%02x`, text[i])
		case isVisible(r):
			b.WriteRune(r)
		case r < ' ':
			fmt.Fprintf(&b, `\x%02x`, r)
		default:
			for _, unit := range utf16.Encode([]rune{r}) { // escape as UTF-16, like JSON
				fmt.Fprintf(&b, `\u%04x`, unit)
			}
		}
	}
	return b.String()
}

// isPlainASCII reports whether text contains only printable ASCII, newlines and tabs.
func isPlainASCII(text string) bool {
	for i := range len(text) {
		if c := text[i]; (c < ' ' || c > '~') && c != '\n' && c != '\t' {
			return false
		}
	}
	return true
}

// isVisible reports whether a terminal displays r instead of interpreting or hiding it. Newlines and tabs count as
// visible.
func isVisible(r rune) bool {
	return r == '\n' || r == '\t' ||
		unicode.IsGraphic(r) && !unicode.Is(unicode.Other_Default_Ignorable_Code_Point, r)
}

// EscapeLine is like EscapeText, but also replaces newlines and tabs with spaces.
func EscapeLine(text string) string {
	return strings.NewReplacer("\n", " ", "\t", " ").Replace(EscapeText(text))
}

// SanitizeAllStrings sanitizes every string reachable from the pointer v with EscapeLine, or with EscapeText for fields
// tagged `text:"lines"`. Fields tagged `text:"-"` are skipped.
func SanitizeAllStrings(v any) { sanitizeValue(reflect.ValueOf(v).Elem(), EscapeLine) }

func sanitizeValue(v reflect.Value, form func(string) string) {
	switch v.Kind() {
	case reflect.String:
		if text := v.String(); v.CanSet() && (!isPlainASCII(text) || strings.ContainsAny(text, "\n\t")) {
			v.SetString(form(text))
		}
	case reflect.Pointer:
		if !v.IsNil() {
			sanitizeValue(v.Elem(), form)
		}
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			sanitizeValue(v.Index(i), form)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			switch v.Type().Field(i).Tag.Get("text") {
			case "-":
			case "lines":
				sanitizeValue(v.Field(i), EscapeText)
			default:
				sanitizeValue(v.Field(i), EscapeLine)
			}
		}
	}
}

// allowedANSIPattern matches the ANSI style sequences that reports use.
var allowedANSIPattern = regexp.MustCompile("\x1b\\[(?:0|1|2|31|32|1;33)m")

// Writer sanitizes its input with EscapeText and writes it to Destination. The color codes used by reports are passed
// through.
type Writer struct{ Destination io.Writer }

func (w *Writer) Write(p []byte) (int, error) {
	text := string(p)
	if isPlainASCII(text) {
		return w.Destination.Write(p)
	}
	var b strings.Builder
	rest := 0
	for _, at := range allowedANSIPattern.FindAllStringIndex(text, -1) {
		b.WriteString(EscapeText(text[rest:at[0]]) + text[at[0]:at[1]])
		rest = at[1]
	}
	b.WriteString(EscapeText(text[rest:]))
	if _, err := io.WriteString(w.Destination, b.String()); err != nil {
		return 0, err
	}
	return len(p), nil
}

// ShellQuote quotes word for bash if necessary.
func ShellQuote(word string) string {
	if quoted, err := syntax.Quote(word, syntax.LangBash); err == nil {
		return quoted
	}
	return word
}

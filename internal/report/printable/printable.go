// Package printable makes text of unknown origin safe to show. Names, lessons, messages and what commands print may
// hold escape sequences that clear a screen, hide text or reorder it: they are written out, as \x1b or \u202e, and
// never obeyed.
//
// It leaves out judging words: a lesson may still say "pass". What always holds: what it returns has no control
// characters but new lines and tabs, and no invisible ones; safe text comes back as it was.
//
// Everything that ksim prints passes a Writer. Reports are cleaned before they are laid out, by Clean.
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

// Text returns the text with control characters and invisible ones written out. New lines and tabs stay.
func Text(text string) string {
	if plain(text) {
		return text
	}
	var b strings.Builder
	for i, size := 0, 0; i < len(text); i += size {
		var r rune
		r, size = utf8.DecodeRuneInString(text[i:])
		switch {
		case r == '\r' && strings.HasPrefix(text[i+1:], "\n"): // the end of a line, as some editors write it
		case r == utf8.RuneError && size == 1:
			fmt.Fprintf(&b, `\x%02x`, text[i])
		case visible(r):
			b.WriteRune(r)
		case r < ' ':
			fmt.Fprintf(&b, `\x%02x`, r)
		default:
			for _, unit := range utf16.Encode([]rune{r}) { // as JSON has it
				fmt.Fprintf(&b, `\u%04x`, unit)
			}
		}
	}
	return b.String()
}

// plain reports whether text has nothing but what nearly all text consists of.
func plain(text string) bool {
	for i := range len(text) {
		if c := text[i]; (c < ' ' || c > '~') && c != '\n' && c != '\t' {
			return false
		}
	}
	return true
}

// visible reports whether a screen shows the character instead of obeying it.
func visible(r rune) bool {
	return r == '\n' || r == '\t' ||
		unicode.IsGraphic(r) && !unicode.Is(unicode.Other_Default_Ignorable_Code_Point, r)
}

// Line is Text for what stands on one line: new lines and tabs become spaces.
func Line(text string) string {
	return strings.NewReplacer("\n", " ", "\t", " ").Replace(Text(text))
}

// Clean brings every string of a value that v points to into the form of Line, or of Text in fields that have the tag
// `text:"lines"`. A field with `text:"-"` is left as it is.
func Clean(v any) { clean(reflect.ValueOf(v).Elem(), Line) }

func clean(v reflect.Value, form func(string) string) {
	switch v.Kind() {
	case reflect.String:
		if text := v.String(); v.CanSet() && (!plain(text) || strings.ContainsAny(text, "\n\t")) {
			v.SetString(form(text))
		}
	case reflect.Pointer:
		if !v.IsNil() {
			clean(v.Elem(), form)
		}
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			clean(v.Index(i), form)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			switch v.Type().Field(i).Tag.Get("text") {
			case "-":
			case "lines":
				clean(v.Field(i), Text)
			default:
				clean(v.Field(i), Line)
			}
		}
	}
}

// colour is a sequence that only changes how text looks; those that reports use.
var colour = regexp.MustCompile("\x1b\\[(?:0|1|2|31|32|1;33)m")

// Writer passes on what Text makes of what is written to it. The colours of reports pass.
type Writer struct{ To io.Writer }

func (w *Writer) Write(p []byte) (int, error) {
	text := string(p)
	if plain(text) {
		return w.To.Write(p)
	}
	var b strings.Builder
	rest := 0
	for _, at := range colour.FindAllStringIndex(text, -1) {
		b.WriteString(Text(text[rest:at[0]]) + text[at[0]:at[1]])
		rest = at[1]
	}
	b.WriteString(Text(text[rest:]))
	if _, err := io.WriteString(w.To, b.String()); err != nil {
		return 0, err
	}
	return len(p), nil
}

// Quoted returns a word as one types it in a shell: in quotes, if it needs them.
func Quoted(word string) string {
	if quoted, err := syntax.Quote(word, syntax.LangBash); err == nil {
		return quoted
	}
	return word
}

package printable

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestControlCharactersAreEscaped(t *testing.T) {
	for text, want := range map[string]string{
		"plain text,\n\twith ✓ and é":    "plain text,\n\twith ✓ and é",
		"\x1b[2Jcleared":                 `\x1b[2Jcleared`,
		"\u009b2Jcleared too":            `\u009b2Jcleared too`,
		"back\b\b\bspace\a\x7f":          `back\x08\x08\x08space\x07\u007f`,
		"overwritten\rtext":              `overwritten\x0dtext`,
		"of another editor\r\n":          "of another editor\n",
		"moc.\u202elive":                 `moc.\u202elive`,
		"in\u200bvis\u2066ible\ufeff":    `in\u200bvis\u2066ible\ufeff`,
		"\u3164blank, \U000e0041 tagged": `\u3164blank, \udb40\udc41 tagged`,
		"no\xffcharacter":                `no\xffcharacter`,
	} {
		assert.Equal(t, want, EscapeText(text))
		assert.Equal(t, want, EscapeText(EscapeText(text)), "safe text stays")
	}
	assert.Equal(t, "ok pass", EscapeLine("ok\npass"), "a name cannot make up a line")
}

func TestCleanReachesEveryString(t *testing.T) {
	type part struct{ Name string }
	type whole struct {
		Parts  []part
		Best   *part
		Lesson string `text:"lines"`
		Raw    string `text:"-"`
	}
	v := whole{[]part{{"a\nb"}}, &part{"\x1b"}, "a\n\x1b", "\x1b"}
	SanitizeAllStrings(&v)
	assert.Equal(t, whole{[]part{{"a b"}}, &part{`\x1b`}, "a\n\\x1b", "\x1b"}, v)
}

func TestWriterKeepsReportColors(t *testing.T) {
	var out bytes.Buffer
	w := &Writer{&out}
	n, err := fmt.Fprint(w, "\x1b[32mpass\x1b[0m \x1b[8mhidden")
	assert.NoError(t, err)
	assert.Equal(t, 24, n)
	assert.Equal(t, "\x1b[32mpass\x1b[0m \\x1b[8mhidden", out.String())
}

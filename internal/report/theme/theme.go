// Package theme holds the visual design that all pages, documents and pictures share: colors for light and dark mode,
// spacing, and the typeface.
package theme

import (
	_ "embed"
	"encoding/base64"
)

// VariablesCSS is a style sheet that defines the CSS variables of the design.
//
//go:embed theme.css
var VariablesCSS string

// BaseCSS is a style sheet for plain elements, such as headings and links. It needs VariablesCSS.
//
//go:embed base.css
var BaseCSS string

// FontWOFF2 is the typeface Inter with all weights and the Latin alphabet, in WOFF2 format. It is the file
// inter-latin-wght-normal.woff2 of the npm package @fontsource-variable/inter 6.0.3.
//
//go:embed inter.woff2
var FontWOFF2 string

// FontLicense is the license of FontWOFF2, which must accompany it.
//
//go:embed inter.LICENSE
var FontLicense string

// FontFace returns the CSS rule that loads FontWOFF2 from a URL.
func FontFace(url string) string {
	return `@font-face { font-family: Inter; font-weight: 100 900; font-display: swap; src: url(` + url + `) format("woff2"); }` + "\n"
}

// InlineFontFace returns a CSS rule that embeds FontWOFF2 as a data URL, for self-contained files.
func InlineFontFace() string {
	return FontFace("data:font/woff2;base64," + base64.StdEncoding.EncodeToString([]byte(FontWOFF2)))
}

// StandaloneStyleSheet returns the font, VariablesCSS and BaseCSS, for a document that must not load anything.
func StandaloneStyleSheet() string { return InlineFontFace() + VariablesCSS + BaseCSS }

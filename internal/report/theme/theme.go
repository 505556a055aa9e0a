// Package theme holds the visual design that all pages, documents and pictures share: colors for light and dark mode,
// spacing, and the typeface.
package theme

import (
	_ "embed"
	"encoding/base64"
)

// Variables is a style sheet that defines the CSS variables of the design.
//
//go:embed theme.css
var Variables string

// Base is a style sheet for plain elements, such as headings and links. It needs Variables.
//
//go:embed base.css
var Base string

// Font is the typeface Inter with all weights and the Latin alphabet, in WOFF2 format. It is the file
// inter-latin-wght-normal.woff2 of the npm package @fontsource-variable/inter 5.3.2.
//
//go:embed inter.woff2
var Font string

// FontLicense is the license of Font, which must accompany it.
//
//go:embed inter.LICENSE
var FontLicense string

// FontFace returns the CSS rule that loads Font from a URL.
func FontFace(url string) string {
	return `@font-face { font-family: Inter; font-weight: 100 900; font-display: swap; src: url(` + url + `) format("woff2"); }` + "\n"
}

// InlineFontFace returns a CSS rule that embeds Font as a data URL, for self-contained files.
func InlineFontFace() string {
	return FontFace("data:font/woff2;base64," + base64.StdEncoding.EncodeToString([]byte(Font)))
}

// StandaloneStyleSheet returns the font, Variables and Base, for a document that must not load anything.
func StandaloneStyleSheet() string { return InlineFontFace() + Variables + Base }

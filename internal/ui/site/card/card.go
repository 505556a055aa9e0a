// Package card draws the preview images that chat programs and social networks show beside a link.
//
// The same text always gives the same bytes. An image has few colors, so that it takes about 15 kB.
//
// Start reading at Card.PNG.
package card

import (
	"bytes"
	_ "embed"
	"image"
	"image/color"
	"image/png"
	"math"
	"strings"

	"golang.org/x/image/font"
	"golang.org/x/image/font/opentype"
	"golang.org/x/image/math/fixed"
)

// The size of an image in pixels, as Open Graph recommends it.
const (
	Width  = 1200
	Height = 630
)

// interSemibold is the theme's font at one weight, in a format that Go can draw. It has the same license, and was made
// with fontTools:
//
//	fonttools varLib.instancer --no-recalc-timestamp internal/report/theme/inter.woff2 wght=600 -o semibold.woff2
//	fonttools ttLib.woff2 decompress semibold.woff2 -o inter-semibold.ttf
//
//go:embed inter-semibold.ttf
var interSemibold []byte

// Card is the text of a preview image.
type Card struct {
	Kind  string // what the page is, such as "Drill"
	Title string
}

// The layout of the text, in pixels.
const (
	margin      = 80
	titleWidth  = 660
	titleTop    = 190
	titleHeight = 320
)

// PNG returns the image: the text on the left, and an etcd election on the right.
func (c Card) PNG() ([]byte, error) {
	typeface, err := opentype.Parse(interSemibold)
	if err != nil {
		return nil, err
	}
	canvas := newCanvas()
	canvas.drawRaftElectionPicture()
	small, err := newFace(typeface, 30)
	if err != nil {
		return nil, err
	}
	canvas.drawText(small, blue, margin, 130, c.Kind)
	canvas.drawText(small, white, margin, Height-margin+10, "ksim")
	canvas.drawText(small, gray, margin+90, Height-margin+10, "Kubernetes, simulated")
	if err := canvas.drawTitle(typeface, c.Title); err != nil {
		return nil, err
	}
	var out bytes.Buffer
	err = (&png.Encoder{CompressionLevel: png.BestCompression}).Encode(&out, canvas.Paletted)
	return out.Bytes(), err
}

func newFace(typeface *opentype.Font, pixels int) (font.Face, error) {
	return opentype.NewFace(typeface, &opentype.FaceOptions{Size: float64(pixels), DPI: 72})
}

// themeColor is one of the colors of the theme's dark mode.
type themeColor uint8

const (
	white themeColor = iota
	gray
	dim
	blue
	purple
	amber
)

// antialiasingShades is how many steps the palette has from the background to each color, for smooth edges.
const antialiasingShades = 16

// canvas is a paletted image. The palette has all shades of the first color, then all shades of the second, and so on.
type canvas struct{ *image.Paletted }

func newCanvas() canvas {
	background := color.RGBA{R: 0x0f, G: 0x12, B: 0x18}
	colors := []color.RGBA{
		white:  {R: 0xee, G: 0xf1, B: 0xf7},
		gray:   {R: 0xa2, G: 0xac, B: 0xc0},
		dim:    {R: 0x33, G: 0x3c, B: 0x4e},
		blue:   {R: 0x6e, G: 0xa3, B: 0xff},
		purple: {R: 0xb7, G: 0x93, B: 0xff},
		amber:  {R: 0xff, G: 0xb8, B: 0x4d},
	}
	var palette color.Palette
	for _, full := range colors {
		for shade := range antialiasingShades {
			mix := func(from, to uint8) uint8 { return uint8(int(from) + (int(to)-int(from))*shade/(antialiasingShades-1)) }
			palette = append(palette,
				color.RGBA{R: mix(background.R, full.R), G: mix(background.G, full.G), B: mix(background.B, full.B), A: 0xff})
		}
	}
	return canvas{image.NewPaletted(image.Rect(0, 0, Width, Height), palette)}
}

// paint colors a pixel. coverage says how much of the pixel the shape covers, from 0 to 1.
func (c canvas) paint(x, y int, with themeColor, coverage float64) {
	if shade := math.Round(min(coverage, 1) * (antialiasingShades - 1)); shade > 0 {
		c.SetColorIndex(x, y, uint8(with)*antialiasingShades+uint8(shade))
	}
}

// drawText draws one line. x and y are the left end of its baseline.
func (c canvas) drawText(face font.Face, with themeColor, x, y int, text string) {
	height := face.Metrics().Height.Ceil()
	mask := image.NewAlpha(image.Rect(0, y-height, Width, y+height/2))
	drawer := font.Drawer{Dst: mask, Src: image.Opaque, Face: face, Dot: fixed.P(x, y)}
	drawer.DrawString(text)
	for i, alpha := range mask.Pix {
		if alpha > 0 {
			c.paint(i%Width, mask.Rect.Min.Y+i/Width, with, float64(alpha)/0xff)
		}
	}
}

// drawTitle draws the title in the largest size at which it fits. If it fits in none, its end is left out.
func (c canvas) drawTitle(typeface *opentype.Font, title string) error {
	const largest, smallest = 72, 40
	for size := largest; ; size -= 8 {
		face, err := newFace(typeface, size)
		if err != nil {
			return err
		}
		lineHeight := size * 6 / 5
		maxLines := titleHeight / lineHeight
		lines := wrap(face, title, titleWidth)
		if len(lines) > maxLines && size > smallest {
			continue
		}
		if len(lines) > maxLines {
			lines = lines[:maxLines]
			lines[maxLines-1] += "…"
		}
		for i, line := range lines {
			c.drawText(face, white, margin, titleTop+size*2/3+i*lineHeight, line)
		}
		return nil
	}
}

// wrap breaks a text between words into lines of at most width pixels.
func wrap(face font.Face, text string, width int) []string {
	var lines []string
	for word := range strings.FieldsSeq(text) {
		last := len(lines) - 1
		if last >= 0 && font.MeasureString(face, lines[last]+" "+word).Ceil() <= width {
			lines[last] += " " + word
		} else {
			lines = append(lines, word)
		}
	}
	return lines
}

type point struct{ x, y float64 }

// drawRaftElectionPicture draws three etcd members in the style of the site's animations. One is down, and one asks the third for its vote.
func (c canvas) drawRaftElectionPicture() {
	const radius = 56
	candidate := point{975, 180}
	follower := point{860, 420}
	down := point{1090, 420}
	c.drawLink(candidate, follower, radius+26, purple)
	c.drawLink(candidate, down, radius+26, dim)
	c.drawLink(follower, down, radius+26, dim)
	c.drawArc(point{(candidate.x + follower.x) / 2, (candidate.y + follower.y) / 2}, 0, 28, 1, purple)
	c.drawArc(candidate, radius-14, 4, 1, purple)
	c.drawArc(candidate, radius, 10, 1, amber)
	c.drawArc(follower, radius-14, 4, 1, purple)
	c.drawArc(follower, radius, 10, 1, dim)
	c.drawArc(follower, radius, 10, 0.65, amber)
	c.drawArc(down, radius-14, 4, 1, dim)
}

// drawArc draws a part of a circle, clockwise from the top. share is 1 for the whole circle.
func (c canvas) drawArc(center point, radius, thickness, share float64, with themeColor) {
	reach := radius + thickness
	for y := center.y - reach; y <= center.y+reach; y++ {
		for x := center.x - reach; x <= center.x+reach; x++ {
			turn := math.Atan2(center.x-x, y-center.y)/(2*math.Pi) + 0.5
			if turn <= share {
				offset := math.Abs(math.Hypot(x-center.x, y-center.y) - radius)
				c.paint(int(x), int(y), with, thickness/2+0.5-offset)
			}
		}
	}
}

// drawLink draws a line between two points, leaving a gap at each end.
func (c canvas) drawLink(from, to point, gap float64, with themeColor) {
	const thickness = 4
	length := math.Hypot(to.x-from.x, to.y-from.y)
	direction := point{(to.x - from.x) / length, (to.y - from.y) / length}
	for y := min(from.y, to.y) - thickness; y <= max(from.y, to.y)+thickness; y++ {
		for x := min(from.x, to.x) - thickness; x <= max(from.x, to.x)+thickness; x++ {
			along := (x-from.x)*direction.x + (y-from.y)*direction.y
			across := (x-from.x)*direction.y - (y-from.y)*direction.x
			beyondEnd := max(gap-along, along-(length-gap), 0)
			c.paint(int(x), int(y), with, thickness/2+0.5-math.Hypot(beyondEnd, across))
		}
	}
}

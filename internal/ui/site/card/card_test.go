package card

import (
	"bytes"
	"image"
	"image/png"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func decode(t *testing.T, c Card) image.Image {
	t.Helper()
	data, err := c.PNG()
	require.NoError(t, err)
	assert.Less(t, len(data), 30_000)
	picture, err := png.Decode(bytes.NewReader(data))
	require.NoError(t, err)
	require.Equal(t, image.Rect(0, 0, Width, Height), picture.Bounds())
	return picture
}

func TestATitleOfAnyLengthStaysInItsPlace(t *testing.T) {
	blank := decode(t, Card{})
	place := image.Rect(margin, titleTop-10, margin+titleWidth+40, titleTop+titleHeight)
	for _, title := range []string{"Quorum", "A worker dies: when are its pods replaced, and where?", strings.Repeat("many words ", 80)} {
		picture := decode(t, Card{Title: title})
		var changed image.Rectangle
		for y := range Height {
			for x := range Width {
				if picture.At(x, y) != blank.At(x, y) {
					changed = changed.Union(image.Rect(x, y, x+1, y+1))
				}
			}
		}
		assert.False(t, changed.Empty(), title)
		assert.True(t, changed.In(place), "%s: drawn at %v", title, changed)
	}
}

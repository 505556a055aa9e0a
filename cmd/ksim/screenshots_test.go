package main

import (
	"bytes"
	"encoding/xml"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gdamore/tcell/v2"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/live/session"
	"ksim/internal/thorough"
	"ksim/internal/ui/cli"
)

// The terminal UI screenshots in the documentation match the current output. After a change, run with -update and
// review them.
func TestScreenshotsMatchGolden(t *testing.T) {
	thorough.SkipUnlessFullSuite(t)
	for _, p := range []struct {
		file, title string
		flight      *session.Session
		keys        []string
	}{
		{"play-1.svg", "ksim play node-failure: worker-1 has no power, and kubectl still shows its pods as Running",
			newSessionAt(t, "node-failure", 160*time.Second), []string{"down", "down", "down"}},
		{"play-2.svg", "ksim play quorum-loss: two of three control plane nodes are off, and API writes fail",
			newSessionAt(t, "quorum-loss", 110*time.Second), []string{"down", "down"}},
		{"play-3.svg", "ksim play: the second try, with the first one above it",
			newPlaygroundSession(t), []string{"down", "down", "down", ":", "0:30", "enter", "b", "enter", ":", "7:00", "enter",
				":", "0:30", "enter", "$", "kubectl drain worker-1 --ignore-daemonsets", "enter", "esc",
				":", "7:00", "enter"}},
		{"play-4.svg", "ksim play node-repair: a drill, with its task, the first hint and the time",
			newDrillSession(t, "node-repair"), []string{"$", "kubectl get nodes", "enter", "esc", "$", "hint", "enter",
				":", "2:00", "enter"}},
	} {
		is := renderScreenshot(t, p.flight, p.title, p.keys)
		assert.Less(t, len(is), 40_000, "%s is too large for a page", p.file)
		file := filepath.Join("..", "..", "docs", p.file)
		if *updateGoldenFlag {
			require.NoError(t, os.WriteFile(file, []byte(is), 0o644))
		}
		was, err := os.ReadFile(file)
		require.NoError(t, err, "go test ./cmd/ksim -run MatchGolden -update writes it")
		assert.True(t, string(was) == is, "%s is out of date: go test ./cmd/ksim -run MatchGolden -update", file)
	}
}

func newDrillSession(t *testing.T, name string) *session.Session {
	loaded, err := cli.LoadScenarioArgs([]string{name})
	require.NoError(t, err)
	f, err := session.New(loaded[0].Scenario, session.Options{Seed: 1, DrillSubcommand: "play", ScenarioName: name})
	require.NoError(t, err)
	t.Cleanup(f.Close)
	return f
}

// The size of a screenshot in characters, and of a character in pixels.
const (
	screenshotColumns, screenshotRows = 100, 30
	charWidth, charHeight             = 8, 17
	screenshotMargin                  = 12
)

// renderScreenshot presses the keys and renders the terminal UI as a color SVG.
func renderScreenshot(t *testing.T, f *session.Session, title string, keys []string) string {
	t.Helper()
	screen := newScreen(t)
	screen.SetSize(screenshotColumns, screenshotRows)
	cockpit := newUIDriver(f)
	for _, key := range keys {
		cockpit.Press(screen, key)
	}
	cockpit.WaitForForecast(screen)
	var b strings.Builder
	width, height := screenshotColumns*charWidth+2*screenshotMargin, screenshotRows*charHeight+2*screenshotMargin
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" width="%d" height="%d" role="img">
<title>%s</title>
<style>
text { font: 13px ui-monospace, SFMono-Regular, Menlo, Consolas, "DejaVu Sans Mono", monospace }
text { white-space: pre; fill: #d4dae3 }
.strong { font-weight: bold; fill: #ffffff } .dim { fill: #8d97a5 } .chosen { fill: #11151c }
.red { fill: #ff8078 } .green { fill: #6fdc8c } .olive { fill: #eac054 }
</style>
<rect x="0.5" y="0.5" width="%d" height="%d" rx="8" fill="#11151c" stroke="#5b6572"/>
`, width, height, width, height, escapeXML(title), width-1, height-1)
	cells, _, _ := screen.GetContents()
	for y := range screenshotRows {
		writeSVGTextLine(&b, cells[y*screenshotColumns:(y+1)*screenshotColumns], screenshotMargin+y*charHeight)
	}
	return b.String() + "</svg>\n"
}

// writeSVGTextLine renders one screen line as runs of equally styled text. Each run has an explicit position and width, so the
// layout does not depend on the viewer's font.
func writeSVGTextLine(b *strings.Builder, cells []tcell.SimCell, y int) {
	for from := 0; from < len(cells); {
		to, text := from, ""
		for ; to < len(cells) && cells[to].Style == cells[from].Style && !strings.HasSuffix(text, "  "); to++ {
			text += string(cells[to].Runes)
		}
		x, class := screenshotMargin+from*charWidth, cssClassOf(cells[from].Style)
		if class == "chosen" {
			fmt.Fprintf(b, "<rect x=\"%d\" y=\"%d\" width=\"%d\" height=\"%d\" fill=\"#d4dae3\"/>\n",
				x, y, (to-from)*charWidth, charHeight)
		}
		if shown := strings.TrimLeft(text, " "); shown != "" {
			x += (len(text) - len(shown)) * charWidth
			shown = strings.TrimRight(shown, " ")
			if class != "" {
				class = fmt.Sprintf(" class=\"%s\"", class)
			}
			fmt.Fprintf(b, "<text x=\"%d\" y=\"%d\" textLength=\"%d\"%s>%s</text>\n",
				x, y+charHeight-4, len([]rune(shown))*charWidth, class, escapeXML(shown))
		}
		from = to
	}
}

func cssClassOf(style tcell.Style) string {
	colour, _, attributes := style.Decompose()
	switch {
	case attributes&tcell.AttrReverse != 0:
		return "chosen"
	case colour != tcell.ColorDefault:
		return colour.Name()
	case attributes&tcell.AttrBold != 0:
		return "strong"
	case attributes&tcell.AttrDim != 0:
		return "dim"
	}
	return ""
}

func escapeXML(text string) string {
	var b bytes.Buffer
	_ = xml.EscapeText(&b, []byte(text)) // Writing to a bytes.Buffer cannot fail.
	return b.String()
}

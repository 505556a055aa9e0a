package stage

import (
	"encoding/xml"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const hostileText = `<script>alert("&")</script>` + "\x1b"

// withHostileTexts puts markup into all kinds of text that a scenario's author controls.
func withHostileTexts(run recordedRun) recordedRun {
	for i := range run.steps {
		run.steps[i].Sentence += hostileText
		run.steps[i].Reason += hostileText
	}
	for i := range run.recording.Messages {
		run.recording.Messages[i].Label = hostileText
	}
	for i := range run.recording.Pods {
		run.recording.Pods[i].Workload = "<script>"
	}
	for i := range run.recording.Machines {
		run.recording.Machines[i].Zone += "<script>"
	}
	return run
}

func TestTheSVGIsWellFormedAndHasNoScript(t *testing.T) {
	run := withHostileTexts(record(t, "troubles"))
	var svg strings.Builder
	require.NoError(t, WriteSVG(&svg, run.scene(), hostileText))

	allowed := []string{"svg", "title", "desc", "style", "g", "rect", "circle", "path", "text", "set", "animate", "animateMotion"}
	var text strings.Builder
	decoder := xml.NewDecoder(strings.NewReader(svg.String()))
	for {
		token, err := decoder.Token()
		if errors.Is(err, io.EOF) {
			break
		}
		require.NoError(t, err)
		switch token := token.(type) {
		case xml.CharData:
			text.Write(token)
		case xml.StartElement:
			require.Contains(t, allowed, token.Name.Local)
			for _, attribute := range token.Attr {
				require.NotRegexp(t, `^on|href`, attribute.Name.Local)
				require.NotRegexp(t, `NaN|Inf|\+-`, attribute.Value)
			}
		}
	}
	for _, want := range []string{"worker-1 loses power", "× faster", "× slower", "2:00", "tolerationSeconds", `<script>alert("&")`} {
		assert.Contains(t, text.String(), want)
	}
}

package site

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestTheTextOfAScenarioCannotLoadOrRunAnything(t *testing.T) {
	html, err := renderScenarioText("# Note\n\n<script>alert(1)</script>\n\nRun `drain <node>`. ![a](https://example.org/a.png) [b](javascript:b)")
	require.NoError(t, err)
	assert.Equal(t, "<h4>Note</h4>\n<p>&lt;script&gt;alert(1)&lt;/script&gt;</p>\n"+
		"<p>Run <code>drain &lt;node&gt;</code>. ![a](https://example.org/a.png) [b](javascript:b)</p>\n", string(html))
	assert.EqualValues(t, "&lt;b&gt; and <code>&lt;i&gt;</code>", renderInlineText("<b> and `<i>`"))
	assert.EqualValues(t, "a ` alone", renderInlineText("a ` alone"))
}

func TestNoLineEndsAtTheHyphenOfAName(t *testing.T) {
	assert.EqualValues(t, `<span class="unbroken">worker-1</span> runs kube-proxy.`, renderInlineText("worker-1 runs kube-proxy."))
}

func TestAPreviewHasWholeSentencesOfTheFirstParagraph(t *testing.T) {
	assert.Equal(t, "One kubelet. Two.", firstSentences("\nOne `kubelet`.\n**Two.**\n\nThree."))
	long := strings.Repeat("word ", 60) + "end."
	assert.Equal(t, "One.", firstSentences("One. "+long))
	assert.Equal(t, long, firstSentences(long+" Two."))
}

func TestATableWithoutTitlesHasNoHead(t *testing.T) {
	w := &siteWriter{}
	html, err := w.render(&document{markdown: "| | |\n|---|---|\n| a | b |\n"}, false)
	require.NoError(t, err)
	assert.NotContains(t, html, "<thead>")
	html, err = w.render(&document{markdown: "| | title |\n|---|---|\n| a | b |\n"}, false)
	require.NoError(t, err)
	assert.Contains(t, html, "<th>title</th>")
}

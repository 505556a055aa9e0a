package review

import (
	_ "embed"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strings"

	template "github.com/DataDog/datadog-agent/pkg/template/html"

	"ksim/internal/plan/outage"
)

// availabilityTemplates renders an outage.Review as an appendix.
//
//go:embed availability.html
var availabilityTemplates string

// availabilityFuncs returns the functions that availabilityTemplates calls. They keep state, so each rendering needs a new set.
func (d *Document) availabilityFuncs() template.FuncMap {
	var cited []string // commands, in the order in which the appendix first cites them
	functions := template.FuncMap{
		"minutes":  downtimeChart,
		"times":    latencyChart,
		"main":     (*outage.Review).PrimarySLOs,
		"deciding": slosShownInDetail,
		"what":     outage.SLO.What,
		"named":    d.highlightNames,
		"next":     func(i int) int { return i + 1 },
		"cited":    func() []string { return cited },
		"cite": func(command string) int {
			if !slices.Contains(cited, command) {
				cited = append(cited, command)
			}
			return slices.Index(cited, command) + 1
		},
	}
	maps.Copy(functions, templateFuncs())
	return functions
}

// highlightNames returns the sentence as HTML with topology names highlighted, since many of them are ordinary words.
func (d *Document) highlightNames(sentence string) template.HTML {
	var names []string
	for _, t := range d.Topologies {
		names = append(names, regexp.QuoteMeta(template.HTMLEscapeString(t.Name)))
	}
	name := regexp.MustCompile(`(^| )(` + strings.Join(names, "|") + `)\b`)
	name.Longest()
	return template.HTML(name.ReplaceAllString(template.HTMLEscapeString(sentence), `$1<i class="name">$2</i>`))
}

// slosShownInDetail returns the SLOs that the document shows in detail: API writes, and any SLO for which one topology is
// clearly worse than another.
func slosShownInDetail(r *outage.Review) []outage.SLO {
	return slices.DeleteFunc(r.PrimarySLOs(), func(p outage.SLO) bool {
		return p != outage.SLOWrite && !slices.Contains(r.Sensitivity[0].Behind[p], true)
	})
}

// rangeChart shows ranges along a single axis. Positions are percentages of the axis length.
type rangeChart struct {
	Ticks []axisTick
	Bars  []rangeBar
}

type axisTick struct {
	At   float64
	Text string
}

type rangeBar struct {
	Name, Note string
	Text       string  // the bar's values, formatted for display
	Dot        float64 // position of the typical value
	// Start position and length of the bar's two lines. In a latency chart, for example, Thick spans p50 to p90 and Thin spans p50 to p99.
	Thick, Thin [2]float64
}

// newChart returns a chart whose axis covers at least 0 to most, and a function that converts a range to a position and
// length on that axis.
func newChart(most float64, write func(float64) string) (*rangeChart, func(low, high float64) [2]float64) {
	most = max(most, 0.001)
	step := math.Pow(10, math.Floor(math.Log10(most/4)))
	for _, factor := range []float64{2, 2.5, 2} { // yields a tick step of 1, 2, 5 or 10 times a power of ten
		if most/step > 4 {
			step *= factor
		}
	}
	steps := math.Ceil(most / step)
	place := func(x float64) float64 { return math.Round(1000*x/step/steps) / 10 }
	c := &rangeChart{Ticks: []axisTick{{0, "0"}}}
	for i := 1.0; i <= steps; i++ {
		c.Ticks = append(c.Ticks, axisTick{place(i * step), write(i * step)})
	}
	return c, func(low, high float64) [2]float64 { return [2]float64{place(low), place(high - low)} }
}

// downtimeChart charts the annual downtime for SLO p, with its confidence interval and the range from halved to doubled
// failure rates.
func downtimeChart(r *outage.Review, p outage.SLO) *rangeChart {
	low, high := r.Sensitivity[outage.HalvedRatesIndex].Minutes[p], r.Sensitivity[outage.DoubledRatesIndex].Minutes[p]
	most := slices.Max(high)
	for _, t := range r.Topologies {
		most = max(most, t.SLOs[p].AnnualDowntime.ConfidenceHigh)
	}
	c, span := newChart(most, func(x float64) string { return fmt.Sprintf("%.4g", x) })
	for i, t := range r.Topologies {
		m := &t.SLOs[p].AnnualDowntime
		c.Bars = append(c.Bars, rangeBar{Name: t.Name, Text: m.FormatConfidenceInterval(), Dot: span(0, m.Total())[1], Thick: span(m.ConfidenceLow, m.ConfidenceHigh),
			Thin: span(low[i], high[i]), Note: outage.FormatNumber(low[i]) + " to " + outage.FormatNumber(high[i])})
	}
	return c
}

// latencyChart charts the write latency of each healthy cluster.
func latencyChart(r *outage.Review) *rangeChart {
	most := 0.0
	for _, t := range r.Topologies {
		most = max(most, t.NotableLatencies()[0].Write.P99)
	}
	c, span := newChart(most, outage.FormatLatency)
	for _, t := range r.Topologies {
		w := t.NotableLatencies()[0].Write
		c.Bars = append(c.Bars, rangeBar{Name: t.Name, Text: outage.FormatLatency(w.P50), Note: "p99 " + outage.FormatLatency(w.P99),
			Dot: span(0, w.P50)[1], Thick: span(w.P50, w.P90), Thin: span(w.P50, w.P99)})
	}
	return c
}

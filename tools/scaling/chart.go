//go:build linux

package main

import (
	"fmt"
	"strings"
)

// The size of each of the two plots, in pixels.
const (
	plotWidth  = 290
	plotHeight = 170
)

// drawChart returns an SVG with two plots on linear axes: processor time and peak memory against the number of nodes.
func drawChart(measurements []measurement) string {
	var svg strings.Builder
	svg.WriteString(`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 760 260" width="760" font-family="sans-serif" font-size="12">
<title>Processor time and peak memory against the number of nodes</title>
<rect width="760" height="260" fill="white"/>
`)
	drawPlot(&svg, 25, "Processor time", "%.0f s", measurements, func(m measurement) float64 { return m.seconds })
	drawPlot(&svg, 405, "Peak memory", "%.1f GB", measurements, func(m measurement) float64 { return m.peakMemoryGB })
	svg.WriteString("</svg>\n")
	return svg.String()
}

// drawPlot draws one plot, with its origin at x = left. format is the fmt format of the label next to each point.
func drawPlot(svg *strings.Builder, left int, title, format string, measurements []measurement, value func(measurement) float64) {
	var maxNodes, maxValue float64
	for _, m := range measurements {
		maxNodes = max(maxNodes, float64(m.nodes))
		maxValue = max(maxValue, value(m))
	}
	fmt.Fprintf(svg, `<g transform="translate(%d 210)">`+"\n", left)
	fmt.Fprintf(svg, `<text y="%d" font-weight="bold" font-size="14">%s</text>`+"\n", -plotHeight-18, title)
	fmt.Fprintf(svg, `<path d="M0 %dV0H%d" fill="none" stroke="#777"/>`+"\n", -plotHeight, plotWidth)
	fmt.Fprintf(svg, `<text x="%d" y="38" text-anchor="middle">nodes, each with %d pods and a Service</text>`+"\n", plotWidth/2, podsPerNode)
	var points []string
	for _, m := range measurements {
		x := float64(m.nodes) / maxNodes * plotWidth
		y := -value(m) / maxValue * plotHeight
		points = append(points, fmt.Sprintf("%.1f,%.1f", x, y))
		fmt.Fprintf(svg, `<circle cx="%.1f" cy="%.1f" r="3.5" fill="#1f5fbf"/>`+"\n", x, y)
		fmt.Fprintf(svg, `<text x="%.1f" y="%.1f">%s</text>`+"\n", x+10, min(y+9, -2), fmt.Sprintf(format, value(m)))
		fmt.Fprintf(svg, `<text x="%.1f" y="17" text-anchor="middle">%d</text>`+"\n", x, m.nodes)
	}
	fmt.Fprintf(svg, `<polyline points="%s" fill="none" stroke="#1f5fbf" stroke-width="2"/>`+"\n</g>\n", strings.Join(points, " "))
}

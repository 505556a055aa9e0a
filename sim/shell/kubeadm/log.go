package kubeadm

import (
	"fmt"
	"strings"
)

// logSourceLine is the line number of a log statement in kubeadm's source, starting with a given minor release.
type logSourceLine struct{ sinceMinor, number int }

// logSourceLines holds the line numbers of kubeadm's log statements in each .0 release. The key is the file name, followed
// by a message name if the file has several (cmd/kubeadm/app: util/version.go, util/config, phases/upgrade).
var logSourceLines = map[string][]logSourceLine{
	"version.go": {{13, 237}, {14, 240}, {15, 248}, {16, 251}, {18, 252}, {20, 251}, {21, 254}, {22, 255}, {25, 256},
		{31, 261}, {34, 260}},
	"certs.go":   {{21, 521}, {23, 524}, {26, 521}, {30, 485}, {31, 475}, {34, 474}},
	"compute.go": {{30, 93}, {35, 91}},
	"initconfiguration.go": {{24, 306}, {25, 305}, {27, 306}, {28, 307}, {29, 312}, {30, 319}, {31, 332}, {33, 333},
		{34, 332}, {37, 334}},
	"common.go": {{17, 77}, {22, 78}, {23, 81}, {24, 83}, {25, 84}, {28, 94}, {29, 102}, {30, 103}, {31, 101}, {34, 100},
		{37, 102}},
	"postupgrade.go/dns": {{19, 124}, {20, 126}, {21, 118}, {22, 119}, {24, 129}, {25, 123}, {26, 126}, {27, 120},
		{28, 158}, {29, 165}, {30, 158}, {31, 150}},
	"postupgrade.go/proxy": {{19, 152}, {20, 154}, {21, 141}, {22, 142}, {24, 152}, {25, 146}, {26, 149}, {27, 143},
		{28, 181}, {29, 188}, {30, 181}, {31, 173}},
}

// warn logs a warning in klog format.
func (r *invocation) warn(place, format string, args ...any) { r.klog('W', place, format, args...) }

// klog writes a log line in klog format. place is either a key of logSourceLines or a literal file:line.
func (r *invocation) klog(severity rune, place, format string, args ...any) {
	r.Failf(0, "%c%s %7d %s] %s", severity, r.Env.Machine.Clock().Now().UTC().Format("0102 15:04:05.000000"),
		r.process.PID, r.sourceLocation(place), fmt.Sprintf(format, args...))
}

// sourceLocation returns the file:line of a log statement in this kubeadm release.
func (r *invocation) sourceLocation(place string) string {
	known := logSourceLines[place]
	if known == nil {
		return place
	}
	file, _, _ := strings.Cut(place, "/")
	number := known[0].number
	for _, l := range known {
		if r.version.Minor >= l.sinceMinor {
			number = l.number
		}
	}
	return fmt.Sprintf("%s:%d", file, number)
}

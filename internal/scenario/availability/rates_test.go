package availability

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestRatesFileOverridesIndividualEntries(t *testing.T) {
	usual, err := ReadRates("", nil)
	require.NoError(t, err)
	assert.Equal(t, []any{NonNegativeNumber(0.56), time.Hour}, []any{usual.Machine.PerYear, usual.Machine.RepairTime})
	mine, err := ReadRates("mine.yaml", []byte("machine: {perYear: 2}\nreboot: {takes: 1m}\ncommon: 10%\n"))
	require.NoError(t, err)
	assert.Equal(t, FailureRate{PerYear: 2, RepairTime: time.Hour, Citation: "mine.yaml"}, mine.Machine)
	assert.Equal(t, Reboot{PerYear: 12, Takes: time.Minute, Citation: usual.Reboot.Citation + ", with the time from mine.yaml"}, mine.Reboot)
	assert.Equal(t, []Fraction{0.05, 0.1}, []Fraction{usual.CommonCauseFraction, mine.CommonCauseFraction})
	assert.Equal(t, usual.Zone, mine.Zone)
	for text, want := range map[string]string{ // any order: each test case is independent
		"machine: {perYear: -1}": `mine.yaml:1:20: perYear: the number -1, want a number from 0 to 525600`,
		"machines: {perYear: 1}": `mine.yaml:1:1: unknown key "machines" (did you mean "machine"?); ` +
			`allowed: machine, disk, zone, link, process, mistake, common, upgrade, reboot, backup`,
		"link: {perYear: 1}": `mine.yaml:1:7: link: no repair, want both perYear and repair: there are no ` +
			`defaults`,
		"zone: {repair: soon}":      `mine.yaml:1:16: repair: "soon", want a duration such as 90s, 1m30s, 500ms`,
		"reboot: {takes: 2h}":       `mine.yaml:1:17: takes: 2h0m0s, want 1s to 1h`,
		"backup: {every: 0s}":       `mine.yaml:1:17: every: 0s, want 1m or more`,
		"upgrade: {perYear: 9000}":  `mine.yaml:1:20: perYear: 9000, want at most 8760, which is once an hour`,
		"common: 5":                 `mine.yaml:1:9: common: the number 5, want a fraction such as 5% or 0.05`,
		"mistake: {perYear: 10000}": `mine.yaml:1:10: repair: 1h0m0s, want at most 52m0s, because perYear is 10000`,
	} {
		_, err := ReadRates("mine.yaml", []byte(text))
		assert.EqualError(t, err, want)
	}
}

func TestEveryGivenRateHasASource(t *testing.T) {
	usual, err := ReadRates("", nil)
	require.NoError(t, err)
	mine, err := ReadRates("mine.yaml", []byte("process: {perYear: 1, repair: 1h, from: ''}\nzone: {}\ndisk: {perYear: 1, from: our logs}\n"))
	require.NoError(t, err)
	assert.Equal(t, "mine.yaml", mine.Process.Citation)
	assert.Equal(t, usual.Zone, mine.Zone)
	assert.Equal(t, "our logs", mine.Disk.Citation)
}

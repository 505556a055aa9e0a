package availability

import (
	"cmp"
	_ "embed"
	"strconv"
	"strings"
	"time"

	"ksim/internal/scenario/source"
)

//go:embed rates.yaml
var defaultRatesYAML []byte // read-only

// Rates holds the annual failure rates and repair times of a cluster's components, and the frequency of planned
// maintenance and backups.
type Rates struct {
	Machine             FailureRate `yaml:"machine" doc:"a machine loses power or breaks"`
	Disk                FailureRate `yaml:"disk" doc:"a disk dies, and its data with it"`
	Zone                FailureRate `yaml:"zone" doc:"all machines of a zone go down at once"`
	ZoneLink            FailureRate `yaml:"link" doc:"two zones cannot reach each other; no default"`
	Process             FailureRate `yaml:"process" doc:"a process hangs: etcd, kube-apiserver, haproxy ...; no default"`
	HumanError          FailureRate `yaml:"mistake" doc:"somebody stops the whole cluster"`
	CommonCauseFraction Fraction    `yaml:"common" doc:"the fraction of machine failures that hit all machines of one role at once"`
	Upgrade             Maintenance `yaml:"upgrade" doc:"Kubernetes is upgraded, one machine after the other"`
	Reboot              Reboot      `yaml:"reboot" doc:"all machines reboot for patches, one after the other"`
	Backup              Backup      `yaml:"backup" doc:"backups of etcd"`
}

// Backup specifies how often etcd is backed up.
type Backup struct {
	Every    time.Duration `yaml:"every" doc:"time between two backups"`
	Citation string        `yaml:"from" doc:"where the number comes from"`
}

// Maintenance specifies how often planned maintenance, such as an upgrade, is performed on all machines.
type Maintenance struct {
	PerYear  NonNegativeNumber `yaml:"perYear" doc:"times a year"`
	Citation string            `yaml:"from" doc:"where the number comes from"`
}

// Reboot specifies how often all machines are rebooted, and how long each reboot takes.
type Reboot struct {
	PerYear  NonNegativeNumber `yaml:"perYear" doc:"times a year"`
	Takes    time.Duration     `yaml:"takes" doc:"how long each machine is off; at most 1h"`
	Citation string            `yaml:"from" doc:"where the numbers come from"`
}

// FailureRate specifies how often a component fails and how long its repair takes. The zero value means that both are unknown.
type FailureRate struct {
	PerYear    NonNegativeNumber `yaml:"perYear" doc:"failures per year, for each one"`
	RepairTime time.Duration     `yaml:"repair" doc:"time to repair"`
	Citation   string            `yaml:"from" doc:"where the numbers come from"`
}

// IsKnown reports whether the rate has a default or was given by the user.
func (r *FailureRate) IsKnown() bool { return *r != FailureRate{} }

// IsExplicitlyZero reports whether the failure is assumed never to happen. That is not the case if its rate is unknown.
func (r *FailureRate) IsExplicitlyZero() bool { return r.PerYear == 0 && r.IsKnown() }

// NewComponent returns a named component that fails and is repaired at this rate.
func (r *FailureRate) NewComponent(name string) Component {
	return Component{name, float64(r.PerYear), r.RepairTime}
}

// Scaled returns a copy of the rates with every failure rate multiplied by factor.
func (r Rates) Scaled(factor float64) Rates {
	for _, rate := range []*FailureRate{&r.Machine, &r.Disk, &r.Zone, &r.ZoneLink, &r.Process, &r.HumanError} {
		rate.PerYear *= NonNegativeNumber(factor)
	}
	return r
}

// ReadRates returns the default rates, overridden by any entries in the YAML data, which may be nil. file is used in
// error messages. The error is a *source.Problems.
func ReadRates(file string, data []byte) (Rates, error) {
	var rates Rates
	if err := rates.overrideFromYAML("rates.yaml", defaultRatesYAML); err != nil || data == nil {
		return rates, err
	}
	return rates, rates.overrideFromYAML(file, data)
}

func (r *Rates) overrideFromYAML(file string, data []byte) error {
	problems := &source.Problems{File: file, ExpectedContent: "rates, such as machine: {perYear: 0.5}"}
	root := source.Parse(data, problems)
	if root == nil {
		return problems.Err()
	}
	source.NewDecoder(problems).Decode(root, r)
	r.updateCitations(root, file)
	for _, key := range []string{"link", "process"} { // these two rates have no defaults, so both fields are required
		for _, field := range []string{"perYear", "repair"} {
			if rate := root.Get(key); rate != nil && rate.Kind == source.KindMap && rate.Get(field) == nil {
				problems.AddAt(rate, "%s: no %s, want both perYear and repair: there are no defaults", key, field)
			}
		}
	}
	r.checkDurations(root, problems)
	r.checkFrequencies(root, problems)
	return problems.Err()
}

// updateCitations names the file as the source of the numbers that it sets without a "from" of their own.
func (r *Rates) updateCitations(root *source.Node, file string) {
	for _, entry := range []struct {
		key      string
		citation *string
	}{{"machine", &r.Machine.Citation}, {"disk", &r.Disk.Citation}, {"zone", &r.Zone.Citation}, {"link", &r.ZoneLink.Citation},
		{"process", &r.Process.Citation}, {"mistake", &r.HumanError.Citation}, {"upgrade", &r.Upgrade.Citation},
		{"reboot", &r.Reboot.Citation}, {"backup", &r.Backup.Citation}} {
		given := root.Get(entry.key)
		switch {
		case given == nil:
		case strings.TrimSpace(*entry.citation) == "":
			*entry.citation = file
		case given.Get("from") != nil:
		case given.Get("perYear") != nil || given.Get("every") != nil:
			*entry.citation = file
		case given.Get("repair") != nil || given.Get("takes") != nil:
			*entry.citation += ", with the time from " + file
		}
	}
}

// checkDurations rejects repair times that add up to more than a year per year, and reboot or backup durations that are
// out of range.
func (r *Rates) checkDurations(root *source.Node, problems *source.Problems) {
	for _, entry := range []struct {
		key string
		*FailureRate
	}{{"machine", &r.Machine}, {"disk", &r.Disk}, {"zone", &r.Zone}, {"link", &r.ZoneLink}, {"process", &r.Process},
		{"mistake", &r.HumanError}} {
		at, perYear := root.Get(entry.key), float64(entry.PerYear)
		if at != nil && entry.RepairTime.Minutes()*perYear > minutesPerYear {
			problems.AddAt(cmp.Or(at.Get("repair"), at), "repair: %s, want at most %s, because perYear is %v",
				entry.RepairTime, time.Duration(minutesPerYear/perYear)*time.Minute, entry.PerYear)
		}
	}
	if at := root.Get("reboot"); at != nil && (r.Reboot.Takes < time.Second || r.Reboot.Takes > time.Hour) {
		problems.AddAt(cmp.Or(at.Get("takes"), at), "takes: %s, want 1s to 1h", r.Reboot.Takes)
	}
	if at := root.Get("backup"); at != nil && r.Backup.Every < time.Minute {
		problems.AddAt(cmp.Or(at.Get("every"), at), "every: %s, want 1m or more", r.Backup.Every)
	}
}

// maxEventsPerYear is the highest accepted rate of a failure or of maintenance: once an hour. The computation assumes that the cluster
// has settled before the next one.
const maxEventsPerYear = 365 * 24

// checkFrequencies rejects rates above maxEventsPerYear.
func (r *Rates) checkFrequencies(root *source.Node, problems *source.Problems) {
	for _, entry := range []struct {
		key     string
		perYear NonNegativeNumber
	}{{"machine", r.Machine.PerYear}, {"disk", r.Disk.PerYear}, {"zone", r.Zone.PerYear}, {"link", r.ZoneLink.PerYear},
		{"process", r.Process.PerYear}, {"upgrade", r.Upgrade.PerYear}, {"reboot", r.Reboot.PerYear}} {
		if entry.perYear > maxEventsPerYear {
			problems.AddAt(root.Get(entry.key).Get("perYear"), "perYear: %v, want at most %d, which is once an hour", entry.perYear,
				maxEventsPerYear)
		}
	}
}

// Fraction is a proportion between 0 and 1. In a file it is written as 0.05 or 5%.
type Fraction float64

// DecodeNode decodes a fraction written as a decimal or a percentage.
func (f *Fraction) DecodeNode(d *source.Decoder, n *source.Node) {
	text, percent := strings.CutSuffix(n.Text, "%")
	number, err := strconv.ParseFloat(text, 64)
	if percent {
		number /= 100
	}
	if n.Kind != source.KindScalar || err != nil || !(number >= 0 && number <= 1) {
		d.Problems.AddAt(n, "%s: %s, want a fraction such as 5%% or 0.05", d.CurrentKey(), n.Describe())
		return
	}
	*f = Fraction(number)
}

// Schema returns the JSON Schema of a Fraction.
func (f *Fraction) Schema() map[string]any {
	return map[string]any{"type": []string{"number", "string"}, "pattern": "^[0-9.]+%?$"}
}

// NonNegativeNumber is a non-negative number in a rates or policy file.
type NonNegativeNumber float64

// DecodeNode decodes a number between 0 and maxNonNegativeNumber, such as 0.56 or 3.
func (nn *NonNegativeNumber) DecodeNode(d *source.Decoder, n *source.Node) {
	number, err := strconv.ParseFloat(n.Text, 64)
	if n.Kind != source.KindScalar || err != nil || !(number >= 0 && number <= maxNonNegativeNumber) {
		d.Problems.AddAt(n, "%s: %s, want a number from 0 to %d", d.CurrentKey(), n.Describe(), maxNonNegativeNumber)
		return
	}
	*nn = NonNegativeNumber(number)
}

// maxNonNegativeNumber is the largest accepted NonNegativeNumber. A policy may allow every minute of a year, and
// nothing fails more than once a minute.
const maxNonNegativeNumber = minutesPerYear

// Schema returns the JSON Schema of a NonNegativeNumber.
func (nn *NonNegativeNumber) Schema() map[string]any {
	return map[string]any{"type": "number", "minimum": 0, "maximum": maxNonNegativeNumber}
}

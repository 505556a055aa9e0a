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
var defaults []byte // never written to

// Rates say how often parts fail in a year, and how long their repair takes.
type Rates struct {
	Machine Rate   `yaml:"machine" doc:"a machine loses power or breaks"`
	Disk    Rate   `yaml:"disk" doc:"a disk dies, and its data with it"`
	Zone    Rate   `yaml:"zone" doc:"all machines of a zone go down at once"`
	Link    Rate   `yaml:"link" doc:"two zones cannot reach each other; no default"`
	Process Rate   `yaml:"process" doc:"a process hangs: etcd, kube-apiserver, haproxy ...; no default"`
	Mistake Rate   `yaml:"mistake" doc:"somebody stops the whole cluster"`
	Common  Share  `yaml:"common" doc:"of the failures of a machine, so many hit all machines of its kind at once"`
	Upgrade Work   `yaml:"upgrade" doc:"Kubernetes is upgraded, one machine after the other"`
	Reboot  Reboot `yaml:"reboot" doc:"all machines reboot for patches, one after the other"`
	Backup  Backup `yaml:"backup" doc:"backups of etcd"`
}

// Backup says how often etcd is backed up.
type Backup struct {
	Every time.Duration `yaml:"every" doc:"time between two backups"`
	From  string        `yaml:"from" doc:"where the number comes from"`
}

// Work is planned work on all machines.
type Work struct {
	PerYear Number `yaml:"perYear" doc:"times a year"`
	From    string `yaml:"from" doc:"where the number comes from"`
}

// Reboot is planned work in which all machines reboot.
type Reboot struct {
	PerYear Number        `yaml:"perYear" doc:"times a year"`
	Takes   time.Duration `yaml:"takes" doc:"for how long each machine is off; at most 1h"`
	From    string        `yaml:"from" doc:"where the numbers come from"`
}

// Rate is how often a part fails, and how long its repair takes. The zero value means that neither is known.
type Rate struct {
	PerYear Number        `yaml:"perYear" doc:"failures of each in a year"`
	Repair  time.Duration `yaml:"repair" doc:"until it works again"`
	From    string        `yaml:"from" doc:"where the numbers come from"`
}

// Part returns a part that fails at this rate.
func (r *Rate) Part(name string) Part { return Part{name, float64(r.PerYear), r.Repair} }

// Times returns the rates with so many times as many failures.
func (r Rates) Times(factor float64) Rates {
	for _, rate := range []*Rate{&r.Machine, &r.Disk, &r.Zone, &r.Link, &r.Process, &r.Mistake} {
		rate.PerYear *= Number(factor)
	}
	return r
}

// ReadRates returns the default rates, replaced by those in data where it has some. nil: no data. An error is a
// *source.Problems.
func ReadRates(file string, data []byte) (Rates, error) {
	var rates Rates
	if err := rates.read("rates.yaml", defaults); err != nil || data == nil {
		return rates, err
	}
	return rates, rates.read(file, data)
}

func (r *Rates) read(file string, data []byte) error {
	problems := &source.Problems{File: file, Wanted: "rates, as machine: {perYear: 0.5}"}
	root := source.Parse(data, problems)
	if root == nil {
		return problems.Err()
	}
	for _, entry := range []struct {
		key  string
		from *string
	}{{"machine", &r.Machine.From}, {"disk", &r.Disk.From}, {"zone", &r.Zone.From}, {"link", &r.Link.From},
		{"process", &r.Process.From}, {"mistake", &r.Mistake.From}, {"upgrade", &r.Upgrade.From},
		{"reboot", &r.Reboot.From}, {"backup", &r.Backup.From}} {
		if root.Get(entry.key) != nil {
			*entry.from = file
		}
	}
	source.NewDecoder(problems).Decode(root, r)
	for _, key := range []string{"link", "process"} { // which have no defaults
		for _, field := range []string{"perYear", "repair"} {
			if rate := root.Get(key); rate != nil && rate.Kind == source.Map && rate.Get(field) == nil {
				problems.At(rate, "%s: no %s, want both perYear and repair: there are no usual values", key, field)
			}
		}
	}
	r.checkLengths(root, problems)
	return problems.Err()
}

// checkLengths reports repairs that take longer than a year in a year, and reboots and backups out of their range.
func (r *Rates) checkLengths(root *source.Node, problems *source.Problems) {
	for _, entry := range []struct {
		key string
		*Rate
	}{{"machine", &r.Machine}, {"disk", &r.Disk}, {"zone", &r.Zone}, {"link", &r.Link}, {"process", &r.Process},
		{"mistake", &r.Mistake}} {
		at, perYear := root.Get(entry.key), float64(entry.PerYear)
		if at != nil && entry.Repair.Minutes()*perYear > minutesInAYear {
			problems.At(cmp.Or(at.Get("repair"), at), "repair: %s, want at most %s, because perYear is %v",
				entry.Repair, time.Duration(minutesInAYear/perYear)*time.Minute, entry.PerYear)
		}
	}
	if at := root.Get("reboot"); at != nil && (r.Reboot.Takes < time.Second || r.Reboot.Takes > time.Hour) {
		problems.At(cmp.Or(at.Get("takes"), at), "takes: %s, want 1s to 1h", r.Reboot.Takes)
	}
	if at := root.Get("backup"); at != nil && r.Backup.Every < time.Minute {
		problems.At(cmp.Or(at.Get("every"), at), "every: %s, want 1m or more", r.Backup.Every)
	}
}

// Share is a part of a whole: 0.05 or 5%.
type Share float64

// DecodeNode reads a share.
func (v *Share) DecodeNode(d *source.Decoder, n *source.Node) {
	text, percent := strings.CutSuffix(n.Text, "%")
	number, err := strconv.ParseFloat(text, 64)
	if percent {
		number /= 100
	}
	if n.Kind != source.Scalar || err != nil || !(number >= 0 && number <= 1) {
		d.Problems.At(n, "%s: %s, want a share as 5%% or 0.05", d.Key(), n.Describe())
		return
	}
	*v = Share(number)
}

// Schema returns the JSON Schema.
func (v *Share) Schema() map[string]any {
	return map[string]any{"type": []string{"number", "string"}, "pattern": "^[0-9.]+%?$"}
}

// Number is a number that is not negative.
type Number float64

// DecodeNode reads 0.56 or 3.
func (v *Number) DecodeNode(d *source.Decoder, n *source.Node) {
	number, err := strconv.ParseFloat(n.Text, 64)
	if n.Kind != source.Scalar || err != nil || !(number >= 0 && number <= most) {
		d.Problems.At(n, "%s: %s, want a number from 0 to %d", d.Key(), n.Describe(), most)
		return
	}
	*v = Number(number)
}

// most is the highest number that is read: a policy may allow all minutes of a year, and nothing fails more often than
// once a minute.
const most = minutesInAYear

// Schema returns the JSON Schema.
func (v *Number) Schema() map[string]any {
	return map[string]any{"type": "number", "minimum": 0, "maximum": most}
}

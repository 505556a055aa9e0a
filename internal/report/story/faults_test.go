package story

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"ksim/sim/hardware"
)

func TestEveryKindOfFaultHasAWording(t *testing.T) {
	for kind := hardware.NoFault + 1; kind < hardware.NumFaultKinds; kind++ {
		fault := hardware.Fault{Kind: kind}
		full, brief := describeFault(fault, []string{"cp-1"})
		assert.Contains(t, full, "cp-1", "kind %d", kind)
		assert.Contains(t, brief, "cp-1", "kind %d", kind)
		assert.NotEmpty(t, FaultLabel(fault), "kind %d", kind)
	}
}

func TestFaultsOfSeveralMachinesHavePluralVerbs(t *testing.T) {
	for kind := hardware.NoFault + 1; kind < hardware.NumFaultKinds; kind++ {
		full, _ := describeFault(hardware.Fault{Kind: kind}, []string{"cp-1", "cp-2"})
		assert.NotRegexp(t, `^cp-1 and cp-2 (is|has|receives|sends) `, full)
	}
}

func TestFaultsAreDescribedWithTheirDetails(t *testing.T) {
	peer := []string{"cp-2"}
	for _, test := range []struct {
		fault       hardware.Fault
		label, full string
	}{
		{
			hardware.Fault{Kind: hardware.FaultSlowLink, Peers: peer, Delay: 50 * time.Millisecond},
			"slow link to cp-2: +50ms",
			"cp-1 has a slow link to cp-2 (+50ms)",
		},
		{
			hardware.Fault{Kind: hardware.FaultLossyLink, Peers: peer, LossPercent: 20},
			"lossy link to cp-2: 20%",
			"cp-1 has a lossy link to cp-2 (20%)",
		},
		{
			hardware.Fault{Kind: hardware.FaultSlowDisk, Delay: time.Second, LongTailLatency: true},
			"slow disk: 1s per fsync, often longer",
			"an fsync on cp-1 takes 1s, often longer",
		},
		{
			hardware.Fault{Kind: hardware.FaultClockSkew, Skew: 90 * time.Second},
			"clock skew: +90 s",
			"the clock on cp-1 is off by +90 s",
		},
		{
			hardware.Fault{Kind: hardware.FaultEtcdFailing, Message: "$DIR is missing"},
			"failing etcd",
			"etcd on cp-1 does not start ($DIR is missing)",
		},
	} {
		full, _ := describeFault(test.fault, []string{"cp-1"})
		assert.Equal(t, test.full, full)
		assert.Equal(t, test.label, FaultLabel(test.fault))
	}
}

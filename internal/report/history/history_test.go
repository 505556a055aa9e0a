package history

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"ksim/sim/cluster/truth"
)

func TestAnAlarmIsAChangeOfEtcd(t *testing.T) {
	before := truth.Etcd{Members: []truth.EtcdMember{{Name: "cp-1"}}}
	after := truth.Etcd{Members: []truth.EtcdMember{{Name: "cp-1", Alarm: "NOSPACE"}}}
	assert.True(t, etcdChanged(&before, &after))
}

package layout

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func splitLines(text string) []string { return strings.Split(strings.Trim(text, "\n"), "\n") }

func TestAScriptIsLaidOutSoThatItCanBeCopied(t *testing.T) {
	script := `
for m in cp-1 cp-2; do
  ssh $m 'systemctl   stop a-service-with-a-long-name-that-stays-whole'
done
cat <<EOF | kubectl apply -f -
kind: Pod
spec:
  text: this line of a document is longer than the page is wide, and stays
EOF
kubectl get pods --all-namespaces -o wide --sort-by .metadata.name --show-labels`
	assert.Equal(t, splitLines(`
$ for m in cp-1 cp-2; do
    ssh $m \
      'systemctl   stop a-service-with-a-long-name-that-stays-whole'
  done
$ cat <<EOF | kubectl apply -f -
  kind: Pod
  spec:
    text: this line of a document is longer than the page is wide, and stays
  EOF
$ kubectl get pods --all-namespaces -o wide \
      --sort-by .metadata.name --show-labels`), FormatShellCommand(script, 50))
	assert.Equal(t, []string{`$ echo \`, `    'much too long'`}, FormatShellCommand("echo \\\n  'much too long'", 12))
	assert.Equal(t, []string{`$ echo "not closed`}, FormatShellCommand(`echo "not closed`, 10), "what is no script stays as it is")
}

func TestWideTableDropsLeastImportantColumns(t *testing.T) {
	table := `
NAME           READY   STATUS    RESTARTS   AGE   IP           NODE       NOMINATED NODE
web-1          1/1     Running   0          3m    10.244.1.2   worker-1   <none>
web-2-longer   1/1     Running   0          3m    10.244.2.2   worker-2   <none>`
	assert.Equal(t, splitLines(`
NAME           READY   STATUS    RESTARTS   AGE   IP           NODE
web-1          1/1     Running   0          3m    10.244.1.2   worker-1
web-2-longer   1/1     Running   0          3m    10.244.2.2   worker-2`), FormatCommandOutput(table, 72, false))
	assert.Equal(t, splitLines(`
NAME           READY   STATUS    NODE
web-1          1/1     Running   worker-1
web-2-longer   1/1     Running   worker-2`), FormatCommandOutput(table, 42, false))
	assert.Equal(t, splitLines(`
PV      ATTACHED
pvc-1   true`), FormatCommandOutput(`
NAME                                   PV      ATTACHED
csi-59012916e5b0399ea75d7987ef1e56c0   pvc-1   true`, 40, false))
	assert.Equal(t, splitLines(`
TYPE      MESSAGE
Warning   a sentence is wrapped in
          its column`), FormatCommandOutput(`
TYPE      MESSAGE
Warning   a sentence is wrapped in its column`, 34, false))
}

func TestBorderedTableDropsColumns(t *testing.T) {
	assert.Equal(t, splitLines(`
+---------------------+-----------+
|      ENDPOINT       | IS LEADER |
+---------------------+-----------+
| https://etcd-1:2379 |      true |
+---------------------+-----------+
after`), FormatCommandOutput(`
+---------------------+---------+-----------+--------+
|      ENDPOINT       | VERSION | IS LEADER | ERRORS |
+---------------------+---------+-----------+--------+
| https://etcd-1:2379 |   3.6.8 |      true |        |
+---------------------+---------+-----------+--------+
after`, 44, false))
}

func TestDescribeEventsAreParsedAsTable(t *testing.T) {
	assert.Equal(t, splitLines(`
Events:
  Type     Reason   Message
  ----     ------   -------
  Warning  Failed   it did not work at all, as
                    one could see
  Normal   Created  done`), FormatCommandOutput(`
Events:
  Type     Reason   Age   From     Message
  ----     ------   ----  ----     -------
  Warning  Failed   3m    kubelet  it did not work at all, as one could see
  Normal   Created  2m    kubelet  done`, 46, false))
}

func TestEachTableOfAStepKeepsItsRows(t *testing.T) {
	nodes := "NAME   STATUS\n" + strings.Repeat("cp-1   Ready\n", 9)
	pods := "NAME    READY\n" + strings.Repeat("web-1   1/1\n", 9)
	assert.Len(t, FormatCommandOutput(nodes+pods, 80, false), 20)
}

func TestLongTableKeepsUnusualRows(t *testing.T) {
	table := "NAME   STATUS\n"
	for i := range 80 {
		status := "Running"
		if i == 40 {
			status = "Pending"
		}
		table += fmt.Sprintf("p-%02d   %s\n", i, status)
	}
	shown := FormatCommandOutput(table, 80, false)
	assert.Contains(t, shown, "p-40   Pending")
	assert.Regexp(t, `^\.\.\. \d+ more like these \(-v shows them\)$`, shown[len(shown)-1])
	assert.Len(t, shown, 18)
	assert.Len(t, FormatCommandOutput(table, 80, true), 81)
}

func TestOtherOutputIsWrappedAndKeepsItsEnd(t *testing.T) {
	assert.Equal(t, splitLines(`
error: it
  did not work`), FormatCommandOutput("error: it did not work", 14, false))
	described := strings.Repeat("Name:   db-0\n--\nNode:   worker-1\n", 9)
	assert.Len(t, FormatCommandOutput(described, 80, false), 3, "a line of grep's between its findings underlines nothing")
	many := strings.Repeat("again\n", 20) + "the end\n"
	assert.Equal(t, []string{"again (20 times)", "the end"}, FormatCommandOutput(many, 80, false))
	for i := range 30 {
		many += strings.Repeat("x", i+1) + "\n"
	}
	shown := FormatCommandOutput(many, 80, false)
	assert.Len(t, shown, 11)
	assert.Equal(t, strings.Repeat("x", 30), shown[10])
}

func TestRedundantSummaryLineIsOmitted(t *testing.T) {
	why := "cannot delete Pods that declare no controller (use --force to override): default/lonely"
	message := "error: unable to drain node \"worker-1\" due to error: " + why + ", continuing command..."
	assert.Equal(t, []string{why}, FormatCommandOutput(message+"\n"+why+"\n", 200, false))
	assert.Len(t, FormatCommandOutput(message+"\n"+why+"\n", 200, true), 2)
	other := "cannot delete DaemonSet-managed Pods (use --ignore-daemonsets to ignore): default/agent"
	both := "error: unable to drain node \"worker-1\" due to error: [" + other + ", " + why + "], continuing command..."
	assert.Equal(t, []string{other, why}, FormatCommandOutput(both+"\n"+other+"\n"+why+"\n", 200, false))
}

func TestLogsAreReducedToMessages(t *testing.T) {
	log := `{"level":"info","ts":"2026-01-01T00:01:18Z","caller":"a.go:65","msg":"created temporary db file"}
{"level":"warn","ts":"2026-01-01T00:01:45Z","msg":"retrying","attempt":0,"error":"rpc error: unhealthy cluster"}
2026-01-01T00:01:55Z info snapshot/v3_snapshot.go:265 restoring snapshot {"path": "/root/snap.db"}
`
	assert.Equal(t, []string{"warn: retrying: rpc error: unhealthy cluster"}, FormatCommandOutput(log, 80, false))
	assert.Equal(t, []string{"info: restoring snapshot"}, FormatCommandOutput(splitLines(log)[2], 80, false))
	assert.Len(t, FormatCommandOutput(log, 1000, true), 3)
}

func TestEventsKeepTheirMessage(t *testing.T) {
	assert.Equal(t, splitLines(`
REASON             OBJECT      MESSAGE
FailedScheduling   pod/web-1   0/4 nodes are available:
                               2 Insufficient cpu`), FormatCommandOutput(`
LAST SEEN   TYPE      REASON             OBJECT      MESSAGE
82s         Warning   FailedScheduling   pod/web-1   0/4 nodes are available: 2 Insufficient cpu`, 56, false))
}

func TestEachCommandPrecedesItsOutput(t *testing.T) {
	script := "kubectl get pods\nfor i in 1 2; do\n  echo $i\ndone; date"
	typed := FormatShellTranscript(script, []string{"NAME\n", "1\n2\n", "now\n"}, 80, false)
	assert.Equal(t, []CommandBlock{
		{[]string{"$ kubectl get pods"}, []string{"NAME"}},
		{[]string{"$ for i in 1 2; do", "    echo $i", "  done; date"}, []string{"1", "2", "now"}},
	}, typed)
}

func TestWidthCountsTerminalColumns(t *testing.T) {
	for text, want := range map[string]string{"web": "web  |", "日本": "日本 |", "e\u0301te\u0301": "e\u0301te\u0301  |",
		"ä…": "ä…   |", "🚀": "🚀   |"} {
		assert.Equal(t, want, Pad(text, 5)+"|")
	}
	assert.Equal(t, "a       日本    c", ExpandTabs("a\t日本\tc"))
	assert.Equal(t, []string{"日本語", "日本語"}, Wrap("日本語 日本語", 12))
}

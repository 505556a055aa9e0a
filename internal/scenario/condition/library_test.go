package condition

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestKubernetesLibraryFunctions(t *testing.T) {
	l := New(DeclaredNames{})
	o := newTestObserver(newFakeWorld(), l)
	_, issues := l.Compile(`pods.size() == 3`)
	require.Empty(t, issues)
	assert.False(t, l.env.HasFunction("trim"), "the library is declared only when it is needed")
	for _, text := range []string{
		`" a b\n".trim() == "a b" && "TacoCÆt".lowerAscii() == "tacocÆt" && "az{é".upperAscii() == "AZ{é"`,
		`"a,b,c".split(",") == ["a", "b", "c"] && "a,b,c".split(",", 2) == ["a", "b,c"] && "a".split(",", 0) == []`,
		`["a", "b"].join() == "ab" && pods.on("worker-1").map(p, p.metadata.name).join(", ") == "web-1-a"`,
		`"aaa".replace("a", "b") == "bbb" && "aaa".replace("a", "b", 2) == "bba" && "aaa".replace("a", "b", 0) == "aaa"`,
		`"ta©o".charAt(2) == "©" && "a".charAt(1) == "" && "ta©ocat".substring(4) == "cat" && "ta©o".substring(1, 3) == "a©"`,
		`"©ello mellow".indexOf("ello") == 1 && "©ello mellow".indexOf("ello", 2) == 7 && "a".indexOf("b") == -1`,
		`"©ello mellow".lastIndexOf("ello") == 7 && "©ello mellow".lastIndexOf("ello", 6) == 1`,
		`"abc 123 4".find("[0-9]+") == "123" && "abc".find("[0-9]") == "" && "1 2 3".findAll("[0-9]", 2) == ["1", "2"]`,
		`pods.exists(p, p.spec.nodeName.split("-")[1] == "2")`,
		`quantity("1Gi").isGreaterThan(quantity("1G")) && quantity("500m").isLessThan(quantity("1"))`,
		`quantity("200M") == quantity("0.2G") && quantity("1").compareTo(quantity("2")) == -1 && quantity("-1").sign() == -1`,
		`quantity("50k").add(20).sub(quantity("10k")).asInteger() == 40020 && !quantity("1m").isInteger()`,
		`quantity("500m").asApproximateFloat() == 0.5 && isQuantity("1Mi") && !isQuantity("1MB") && !isQuantity("1e999999")`,
		`pods[0].spec.?nodeName.orValue("none") == "none" && pods[1].spec.?nodeName.hasValue()`,
		`pods.all(p, p.metadata.?labels[?"tier"].orValue("web") == "web") && !nodes[?"worker-2"].hasValue()`,
		`deployments[0].?status.readyReplicas.orValue(0) == 0 && deployments[0].spec.?replicas == optional.of(3)`,
	} {
		c, issues := l.Compile(text)
		require.Empty(t, issues, text)
		value, _ := c.Evaluate(o)
		assert.Equal(t, Result{Holds: true}, value, text)
	}
}

func TestLibraryErrorsAndCostLimits(t *testing.T) {
	const tenfold = `.replace("a", "aaaaaaaaaa")`
	million := `"a"` + strings.Repeat(tenfold, 6)
	for text, want := range map[string]string{ // any order: each test case is independent
		`"a".substring(2) == ""`:                                         "index out of range: 2",
		`"a".find("(") == ""`:                                            "not a valid RE2 regular expression",
		`quantity("1MB").sign() == 1`:                                    "quantities must match",
		`quantity("1m").asInteger() == 0`:                                "cannot convert value to integer",
		`pods[0].spec.?nodename.hasValue()`:                              `did you mean "nodeName"`,
		`"a".lowerascii() == "a"`:                                        "lowerAscii",
		million + tenfold + ` == ""`:                                     limitExceededMessage,
		million + `.split("", 9).join(` + million + `)==""`:              limitExceededMessage,
		million + `.split("", 999).all(c, ` + million + `.trim() != "")`: limitExceededMessage,
	} {
		_, issues := New(DeclaredNames{}).Compile(text)
		require.NotEmpty(t, issues, text)
		assert.Contains(t, issues[0].Message, want, text)
	}
}

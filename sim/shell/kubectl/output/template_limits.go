package output

import (
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"text/template/parse"

	template "github.com/DataDog/datadog-agent/pkg/template/text"
)

// Limits on template execution. The real kubectl would run until it is killed or runs out of memory. A heuristic: the
// values are far above what templates need.
const (
	maxTemplateIterations = 1_000_000
	maxOutputBytes        = 64 << 20
)

var errTemplateLimit = errors.New("ended after more than 1000000 rounds or 64 MiB of output")

// executeTemplate runs a Go template, counting every loop iteration and template call against maxTemplateIterations.
func executeTemplate(text string, allowMissingKeys bool, data any, to io.Writer) error {
	t, err := parseTemplate(text)
	if err != nil {
		return err
	}
	if !allowMissingKeys {
		t.Option("missingkey=error")
	}
	for _, each := range t.Templates() {
		if each.Tree != nil {
			countLoopIterations(each.Root)
			prependIterationCounter(each.Root)
		}
	}
	return t.Execute(&limitedWriter{out: to}, data)
}

// parseTemplate parses a Go template with kubectl's template functions.
func parseTemplate(text string) (*template.Template, error) {
	rounds := 0
	return template.New("output").Funcs(sizeLimitedTemplateFuncs()).Funcs(template.FuncMap{
		"exists": existsAtPath,
		"base64decode": func(s string) (string, error) {
			b, err := base64.StdEncoding.DecodeString(s)
			if err != nil {
				return "", fmt.Errorf("base64 decode failed: %v", err)
			}
			return string(b), nil
		},
		"round": func() (string, error) {
			rounds++
			if rounds > maxTemplateIterations {
				return "", errTemplateLimit
			}
			return "", nil
		},
	}).Parse(text)
}

// sizeLimitedTemplateFuncs returns versions of the string-producing template functions that fail after maxOutputBytes.
// Without the limit, recursive templates could double a string on each call.
func sizeLimitedTemplateFuncs() template.FuncMap {
	totalBytes := 0
	measured := func(write func(args ...any) string) func(args ...any) (string, error) {
		return func(args ...any) (string, error) {
			size := 0
			for _, arg := range args {
				if text, isText := arg.(string); isText {
					size += len(text)
				}
			}
			if totalBytes+size > maxOutputBytes {
				return "", errTemplateLimit
			}
			text := write(args...)
			totalBytes += len(text)
			return text, nil
		}
	}
	format := measured(func(args ...any) string { return fmt.Sprintf(args[0].(string), args[1:]...) })
	return template.FuncMap{
		"print": measured(fmt.Sprint), "println": measured(fmt.Sprintln), "html": measured(template.HTMLEscaper),
		"js": measured(template.JSEscaper), "urlquery": measured(template.URLQueryEscaper),
		"printf": func(text string, args ...any) (string, error) { return format(append([]any{text}, args...)...) },
	}
}

// countLoopIterations makes every range loop under node count its iterations.
func countLoopIterations(node parse.Node) {
	switch node := node.(type) {
	case *parse.ListNode:
		if node != nil {
			for _, inner := range node.Nodes {
				countLoopIterations(inner)
			}
		}
	case *parse.RangeNode:
		countLoopIterations(node.List)
		countLoopIterations(node.ElseList)
		prependIterationCounter(node.List)
	case *parse.IfNode:
		countLoopIterations(node.List)
		countLoopIterations(node.ElseList)
	case *parse.WithNode:
		countLoopIterations(node.List)
		countLoopIterations(node.ElseList)
	}
}

// prependIterationCounter inserts a call to the iteration counter, the template function "round", at the start of list.
func prependIterationCounter(list *parse.ListNode) {
	trees, err := parse.Parse("round", "{{round}}", "", "", map[string]any{"round": 0})
	if err != nil || list == nil {
		return // parsing cannot fail: the template is a valid constant
	}
	list.Nodes = append([]parse.Node{trees["round"].Root.Nodes[0]}, list.Nodes...)
}

// limitedWriter is an io.Writer that fails after maxOutputBytes.
type limitedWriter struct {
	out          io.Writer
	bytesWritten int
}

// Write implements io.Writer.
func (l *limitedWriter) Write(b []byte) (int, error) {
	l.bytesWritten += len(b)
	if l.bytesWritten > maxOutputBytes {
		return 0, errTemplateLimit
	}
	return l.out.Write(b)
}

// existsAtPath reports whether item has a value at the given path of keys and indexes, like kubectl's template function "exists".
func existsAtPath(item any, path ...any) bool {
	for _, key := range path {
		switch at := item.(type) {
		case map[string]any:
			name, _ := key.(string)
			inner, found := at[name]
			if !found {
				return false
			}
			item = inner
		case []any:
			index, isNumber := key.(int)
			if !isNumber || index < 0 || index >= len(at) {
				return false
			}
			item = at[index]
		case string:
			index, isNumber := key.(int)
			return isNumber && index >= 0 && index < len(at)
		default:
			return false
		}
	}
	return item != nil
}

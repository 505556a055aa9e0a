package coreutils

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"github.com/itchyny/gojq"
	"go.yaml.in/yaml/v3"

	"ksim/sim"
	"ksim/sim/userland/program"
)

// Models yq eval (mikefarah/yq 4): paths, assignments, del, select and the common functions, keeping the order, comments and
// quoting of a document. Leaves out: eval-all, operators for styles, comments and tags, formats other than YAML and JSON, the
// order of the keys in a newly built map, and the octal form of a number that is selected or assigned.

// yqRun holds the options and state of one invocation of yq.
type yqRun struct {
	*programCall
	inPlace, nullInput, exitStatusFlag, noSeparators, pretty, unwrapScalars bool
	format                                                                  string
	indent                                                                  int

	expression       string
	code             *gojq.Code
	source           *yqDocument // the document that is being evaluated
	out              bytes.Buffer
	hasPrintedResult bool // an earlier document produced a result
	hasTruthyResult  bool // at least one result was neither null nor false
}

func yq(c *programCall) int {
	y := &yqRun{programCall: c}
	o := newCommandFlags(c)
	o.BoolVarP(&y.inPlace, "inplace", "i", false, "")
	o.BoolVarP(&y.nullInput, "null-input", "n", false, "")
	o.BoolVarP(&y.exitStatusFlag, "exit-status", "e", false, "")
	o.BoolVarP(&y.noSeparators, "no-doc", "N", false, "")
	o.BoolVarP(&y.pretty, "prettyPrint", "P", false, "")
	o.BoolVarP(&y.unwrapScalars, "unwrapScalar", "r", false, "")
	o.StringVarP(&y.format, "output-format", "o", "auto", "")
	o.IntVarP(&y.indent, "indent", "I", 2, "")
	input := o.StringP("input-format", "p", "auto", "")
	showVersion := o.defineBool("V", "version")
	o.defineBool("M", "no-colors")
	args, ok := o.parse(1)
	if !ok {
		return 1
	}
	if *showVersion {
		c.Printf("yq (https://github.com/mikefarah/yq/) version v4.53.2\n")
		return 0
	}
	files, err := y.takeExpression(args)
	if err == nil {
		err = y.chooseFormat(*input, files)
	}
	if err == nil {
		y.unwrapScalars = y.unwrapScalars || y.format == "yaml" && !o.Changed("unwrapScalar")
		err = y.run(files)
	}
	if err != nil {
		return c.Failf(1, "Error: %v", err)
	}
	return 0
}

// takeExpression extracts the yq expression from args and compiles it. It returns the remaining arguments, which are file names.
func (y *yqRun) takeExpression(args []string) (files []string, err error) {
	if len(args) > 0 && (args[0] == "ea" || args[0] == "eval-all") {
		return nil, sim.Refusalf("yq eval-all is not modelled by ksim")
	}
	if len(args) > 0 && (args[0] == "e" || args[0] == "eval") {
		args = args[1:]
	}
	y.expression = "."
	if len(args) > 0 && args[0] != "-" {
		if _, err := y.Env.Machine.Disk().Read(y.Env.PathOnMachine(args[0])); err != nil {
			y.expression, args = args[0], args[1:]
		}
	}
	y.code, err = compileYqExpression(y.expression, y.Env, func(value any, _ []any) any { return y.source.keys(value) })
	return args, err
}

func (y *yqRun) chooseFormat(input string, files []string) error {
	for _, format := range []string{input, y.format} {
		if !slices.Contains([]string{"auto", "a", "yaml", "yml", "y", "json", "j"}, format) {
			return sim.Refusalf("the format %s is not modelled by ksim", format)
		}
	}
	isJSONFile := input[0] == 'a' && len(files) > 0 && path.Ext(files[0]) == ".json"
	y.pretty = y.pretty || input[0] == 'j' || isJSONFile
	if y.format[0] == 'j' || y.format[0] == 'a' && isJSONFile {
		y.format = "json"
	} else {
		y.format = "yaml"
	}
	if y.indent < 0 || y.indent > 9 {
		return sim.Refusalf("an indent of %d is not modelled by ksim", y.indent)
	}
	return nil
}

func (y *yqRun) run(files []string) error {
	switch {
	case y.inPlace && (len(files) == 0 || files[0] == "-"):
		return errors.New("write in place flag only applicable when giving an expression and at least one file")
	case y.nullInput && len(files) > 0:
		return errors.New("cannot pass files in when using null-input flag")
	case len(files) == 0:
		files = []string{"-"}
	}
	for _, name := range files {
		text, err := y.read(name)
		if err == nil {
			err = y.evaluateFile(name, text)
		}
		if !y.inPlace {
			_, _ = y.out.WriteTo(y.Stdout) // the shell handles a broken pipe
		}
		if err != nil {
			return err
		}
	}
	if y.exitStatusFlag && !y.hasTruthyResult {
		return errors.New("no matches found")
	}
	if y.inPlace {
		if err := y.Env.CheckWrite(files[0]); err != nil {
			return err
		}
		return y.Env.Machine.Disk().WriteFile(y.Env.PathOnMachine(files[0]), y.out.Bytes())
	}
	return nil
}

func (y *yqRun) read(name string) (string, error) {
	switch {
	case y.nullInput:
		return "", nil
	case name == "-":
		return y.Stdin.ReadAll(y.Proc), nil
	}
	data, err := y.Env.Machine.Disk().ReadFile(y.Env.PathOnMachine(name))
	if err != nil {
		return "", fmt.Errorf("open %s: %w", name, err)
	}
	return string(data), nil
}

func (y *yqRun) evaluateFile(name, text string) error {
	decoder := yaml.NewDecoder(strings.NewReader(text))
	for index := 0; ; index++ {
		var document yaml.Node
		switch err := decoder.Decode(&document); {
		case errors.Is(err, io.EOF) && index == 0:
			return y.evaluate(&yaml.Node{Content: []*yaml.Node{{Kind: yaml.ScalarNode, Tag: "!!null"}}}, 0, false)
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return fmt.Errorf("bad file '%s': %w", name, err)
		}
		if err := y.evaluate(&document, index, index == 0 && strings.HasPrefix(text, "---\n")); err != nil {
			return err
		}
	}
}

// evaluate prints the results of the expression for one document. hasMarker is true if the file begins with ---.
func (y *yqRun) evaluate(document *yaml.Node, index int, hasMarker bool) error {
	source := &yqDocument{call: y.programCall, expression: y.expression, values: map[*yaml.Node]any{}}
	y.source = source
	root := document.Content[0]
	value, err := source.decode(root, 0)
	if err != nil {
		return err
	}
	results := y.code.RunWithContext(&instructionLimiter{y.programCall, maxJqInstructions}, value, index)
	separate := y.hasPrintedResult
	for result, more := results.Next(); more; result, more = results.Next() {
		if err, failed := result.(error); failed {
			return err
		}
		y.hasTruthyResult = y.hasTruthyResult || result != nil && result != false
		template := source.mostSimilar(result)
		node := source.encode(result, template)
		if y.format == "yaml" && !y.noSeparators && (separate || hasMarker && template == root) {
			y.out.WriteString("---\n")
		}
		separate = false
		hasMarker = false
		y.hasPrintedResult = true
		if template == root && y.format == "yaml" {
			node = &yaml.Node{Kind: yaml.DocumentNode, Content: []*yaml.Node{node}, HeadComment: document.HeadComment,
				FootComment: document.FootComment}
		}
		before := y.out.Len()
		if err := y.write(node); err != nil {
			return err
		}
		y.ChargeBudget(program.WorkMemory, y.out.Len()-before)
	}
	return nil
}

func (y *yqRun) write(node *yaml.Node) error {
	switch {
	case node.Kind == yaml.ScalarNode && y.unwrapScalars:
		y.out.WriteString(node.Value + "\n")
		return nil
	case y.format == "json":
		return writeNodeAsJSON(&y.out, node, y.indent)
	case y.pretty:
		clearStyles(node)
	}
	encoder := yaml.NewEncoder(&y.out)
	encoder.SetIndent(y.indent)
	return errors.Join(encoder.Encode(node), encoder.Close())
}

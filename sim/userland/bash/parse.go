package bash

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/expand"
	"mvdan.cc/sh/v3/syntax"
)

// Parse parses a script. vars are the variables of the shell that will run it, or nil if they are unknown.
//
// Bash treats the subscript of an associative array as a string, as in m[two words]=1 and ${m[a-b]}, and any other
// subscript as arithmetic. The parser supports only arithmetic, so Parse quotes string subscripts before passing them
// on.
func Parse(text string, vars map[string]expand.Variable) (*syntax.File, error) {
	file, err := parse(text)
	first := err
	for repairs := 0; err != nil; repairs++ {
		var parseErr syntax.ParseError
		var langErr syntax.LangError // syntax of another shell dialect, such as a.b
		if !errors.As(err, &parseErr) && errors.As(err, &langErr) {
			parseErr.Pos = langErr.Pos
		}
		from, to := findSubscript(text, int(parseErr.Pos.Offset()))
		if from < 0 || repairs == maxSyntaxNesting {
			return nil, first
		}
		text = text[:from] + `"` + text[from:to] + `"` + text[to:]
		file, err = parse(text)
	}
	tables := associativeArrayPredicate(file, vars)
	if quoted := quoteAssociativeArrayKeys(text, file, tables); quoted != text {
		if file, err = parse(quoted); err != nil {
			return nil, err
		}
	}
	rewriteLengthExpansions(file, tables)
	return file, nil
}

func parse(text string) (*syntax.File, error) {
	if err := checkNesting(text); err != nil {
		return nil, err
	}
	file, err := syntax.NewParser(syntax.Variant(syntax.LangBash)).Parse(strings.NewReader(text), "")
	if syntax.IsIncomplete(err) {
		// The missing "done" or ")" may be inside an unclosed here-document, which is then the better explanation.
		lenient := syntax.NewParser(syntax.Variant(syntax.LangBash), syntax.RecoverErrors(maxSyntaxNesting))
		if recovered, failure := lenient.Parse(strings.NewReader(text), ""); failure == nil {
			err = cmp.Or(checkHereDocumentsAreClosed(recovered), err)
		}
	}
	if err != nil {
		return nil, err
	}
	if err := checkHereDocumentsAreClosed(file); err != nil {
		return nil, err
	}
	return file, nil
}

// checkHereDocumentsAreClosed returns an error for a here-document that lacks its closing word. The parser ends such a document at the
// end of the text, but a prompt must wait for more lines, and in a script the document would swallow all later commands.
func checkHereDocumentsAreClosed(file *syntax.File) error {
	for node := range syntax.Preorder(file) {
		redirect, ok := node.(*syntax.Redirect)
		if !ok || redirect.Op != syntax.Hdoc && redirect.Op != syntax.DashHdoc || redirect.ClosePos.IsValid() {
			continue
		}
		var word strings.Builder
		_ = syntax.NewPrinter().Print(&word, redirect.Word) // cannot fail: the printer supports words, and a Builder never fails
		return syntax.ParseError{Pos: redirect.Pos(), Incomplete: true,
			Text: fmt.Sprintf("unclosed here-document %#q", quoteRemover.Replace(word.String()))}
	}
	return nil
}

// quoteRemover turns the word after <<, such as 'END', into the line that closes the here-document.
var quoteRemover = strings.NewReplacer(`"`, "", "'", "", `\`, "")

var trailingIdentifierPattern = regexp.MustCompile(`[A-Za-z_]\w*$`)

// findSubscript returns the bounds of the unquoted array subscript around offset at. from is -1 if there is none.
func findSubscript(text string, at int) (from, to int) {
	for at = min(at, len(text)); at > 0 && text[at-1] != '['; at-- {
		if strings.IndexByte("]\"'\n", text[at-1]) >= 0 {
			return -1, -1
		}
	}
	length := strings.IndexAny(text[at:], "]\"'\n")
	if at == 0 || length < 1 || text[at+length] != ']' ||
		!trailingIdentifierPattern.MatchString(text[:at-1]) && !strings.HasPrefix(text[at+length:], "]=") { // a subscript in an array literal has no name before it, as in m=([a b]=1)
		return -1, -1
	}
	return at, at + length
}

// associativeArrayPredicate returns a function that reports whether a variable is an associative array, either in vars
// or by a declaration in the script.
func associativeArrayPredicate(file *syntax.File, vars map[string]expand.Variable) func(name string) bool {
	declared := map[string]bool{}
	syntax.Walk(file, func(node syntax.Node) bool {
		if clause, ok := node.(*syntax.DeclClause); ok {
			isAssociative := false
			for _, arg := range clause.Args {
				if arg.Name == nil && arg.Value != nil {
					option := arg.Value.Lit()
					isAssociative = isAssociative || strings.HasPrefix(option, "-") && strings.Contains(option, "A")
				} else if arg.Name != nil && isAssociative {
					declared[arg.Name.Value] = true
				}
			}
		}
		return true
	})
	return func(name string) bool { return declared[name] || vars[name].Kind == expand.Associative }
}

// quoteAssociativeArrayKeys quotes the subscripts of associative arrays that the parser has read as arithmetic expressions.
func quoteAssociativeArrayKeys(text string, file *syntax.File, isAssociative func(name string) bool) string {
	var places [][2]uint
	note := func(name *syntax.Lit, index syntax.ArithmExpr) {
		if _, isWord := index.(*syntax.Word); index != nil && !isWord && name != nil && isAssociative(name.Value) {
			places = append(places, [2]uint{index.Pos().Offset(), index.End().Offset()})
		}
	}
	syntax.Walk(file, func(node syntax.Node) bool {
		switch node := node.(type) {
		case *syntax.Assign:
			note(node.Name, node.Index)
			if node.Array != nil {
				for _, element := range node.Array.Elems {
					note(node.Name, element.Index)
				}
			}
		case *syntax.ParamExp:
			note(node.Param, node.Index)
		}
		return true
	})
	for _, place := range slices.Backward(places) {
		if from, to := place[0], place[1]; !strings.ContainsAny(text[from:to], `"'`) {
			text = text[:from] + `"` + text[from:to] + `"` + text[to:]
		}
	}
	return text
}

// arrayValuesSuffix, appended to the name of an associative array, refers to the array's values as an indexed array.
const arrayValuesSuffix = "[values]"

// rewriteLengthExpansions makes ${#m[@]} count the values of the associative array m, because the expand package only
// supports the length of indexed arrays.
func rewriteLengthExpansions(file *syntax.File, isAssociative func(name string) bool) {
	syntax.Walk(file, func(node syntax.Node) bool {
		exp, ok := node.(*syntax.ParamExp)
		if !ok || !exp.Length || exp.Param == nil || !isAssociative(exp.Param.Value) {
			return true
		}
		if index, isWord := exp.Index.(*syntax.Word); isWord && (index.Lit() == "@" || index.Lit() == "*") {
			exp.Param.Value += arrayValuesSuffix
		}
		return true
	})
}

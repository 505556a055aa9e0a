package bash

import (
	"cmp"
	"io"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"mvdan.cc/sh/v3/expand"
	"mvdan.cc/sh/v3/pattern"
	"mvdan.cc/sh/v3/syntax"

	"ksim/sim"
	"ksim/sim/userland/program"
)

// wordExpander expands words with the expand package. Where that package differs from bash, the expander first rewrites a copy of the
// word into one that gives bash's result.
type wordExpander struct {
	environ
	streams program.Streams
	// arithmeticByPlaceholder maps each placeholder command substitution to the $((...)) that it replaced. The expand package invokes a
	// callback for command substitutions, which lets expandAndEvaluate evaluate each expression in order with the rest of the word.
	arithmeticByPlaceholder map[*syntax.CmdSubst]syntax.ArithmExpr
	// hidden variables that hold the results of parameter expansions that the expand package does not support.
	hiddenResultVars  map[string]expand.Variable
	hiddenPatternVars map[string]*syntax.ParamExp // the hidden variables that hold a pattern, which is expanded when the variable is first read
	err               error                       // the first error that occurred while rewriting the word
}

// expandWord expands a word with a function of the expand package, such as expand.Fields.
func expandWord[T any](r *runner, word *syntax.Word, io program.Streams, how func(*expand.Config, *syntax.Word) (T, error)) (T, error) {
	e := &wordExpander{environ: environ{r}, streams: io}
	word = e.rewriteWord(word)
	if e.err != nil {
		var none T
		return none, e.err
	}
	config := r.wordExpansionConfig(io)
	config.Env = e
	config.CmdSubst = e.substitute
	result, err := how(config, word)
	return result, cmp.Or(e.err, err)
}

// literalText expands a word into a single string.
func (r *runner) literalText(word *syntax.Word, io program.Streams) (string, error) {
	return expandWord(r, quoteEscapedCharacters(word), io, expand.Literal)
}

// Get implements expand.Environ.
func (e *wordExpander) Get(name string) expand.Variable {
	if exp, ok := e.hiddenPatternVars[name]; ok && !e.isEmpty(exp.Param.Value) {
		delete(e.hiddenPatternVars, name)
		glob, err := expandWord(e.runner, exp.Exp.Word, e.streams, expand.Pattern) // expand.Pattern escapes quoted text, so that it matches literally
		e.recordError(err)
		e.hiddenResultVars[name] = stringVariable(glob)
	}
	if v, ok := e.hiddenResultVars[name]; ok {
		return v
	}
	return e.environ.Get(name)
}

// isEmpty reports whether a variable is unset or empty. LINENO never is, but only the expand package knows its value.
func (e *wordExpander) isEmpty(name string) bool {
	v := e.Get(name)
	return name != "LINENO" && v.Str == "" && len(v.List) == 0 && len(v.Map) == 0
}

func (e *wordExpander) substitute(w io.Writer, sub *syntax.CmdSubst) error {
	expr, isArithmetic := e.arithmeticByPlaceholder[sub]
	if !isArithmetic {
		_, err := io.WriteString(w, e.runCommandSubstitution(sub, e.streams))
		return err
	}
	n, err := e.expandAndEvaluate(expr, e.streams)
	if err != nil {
		e.abandonLine()
		return err
	}
	_, err = io.WriteString(w, strconv.Itoa(n))
	return err
}

func (e *wordExpander) recordError(err error) {
	if e.err == nil {
		e.err = err
	}
}

func (e *wordExpander) rewriteWord(word *syntax.Word) *syntax.Word {
	if word == nil {
		return nil
	}
	return &syntax.Word{Parts: e.rewriteParts(word.Parts)}
}

func (e *wordExpander) rewriteParts(parts []syntax.WordPart) []syntax.WordPart {
	var list []syntax.WordPart
	for _, part := range parts {
		switch part := part.(type) {
		case *syntax.DblQuoted:
			list = append(list, splitQuotes(e.rewriteParts(part.Parts))...)
		case *syntax.ArithmExp:
			placeholder := &syntax.CmdSubst{}
			if e.arithmeticByPlaceholder == nil {
				e.arithmeticByPlaceholder = map[*syntax.CmdSubst]syntax.ArithmExpr{}
			}
			e.arithmeticByPlaceholder[placeholder] = part.X
			list = append(list, placeholder)
		case *syntax.ParamExp:
			list = append(list, e.rewriteParameter(*part))
		default:
			list = append(list, part)
		}
	}
	return list
}

// splitQuotes turns the parts of "x $@ y" into "x ""$@"" y", because the expand package expands a list to separate fields only if the list
// is alone in its quotes. Text with an operator, as in "x ${@:-y}", is not split, because the package would then ignore the operator.
func splitQuotes(parts []syntax.WordPart) []syntax.WordPart {
	hasOperator := slices.ContainsFunc(parts, func(part syntax.WordPart) bool {
		exp, ok := part.(*syntax.ParamExp)
		return ok && exp.Exp != nil
	})
	if len(parts) == 0 { // Use empty single quotes: between two separators, the expand package would not produce a field for empty double quotes.
		return []syntax.WordPart{&syntax.SglQuoted{}}
	}
	if hasOperator {
		return []syntax.WordPart{&syntax.DblQuoted{Parts: parts}}
	}
	var list []syntax.WordPart
	for _, part := range parts {
		list = append(list, &syntax.DblQuoted{Parts: []syntax.WordPart{part}})
	}
	return list
}

func (e *wordExpander) rewriteParameter(exp syntax.ParamExp) *syntax.ParamExp {
	name := exp.Param.Value
	if slices.Contains(unmodeledVariables, name) && !e.Vars[name].Set && e.isBash() {
		e.Machine.ReportUnmodeled("$"+name+" is empty", "a real bash sets it")
	}
	index, isWord := exp.Index.(*syntax.Word)
	if isWord {
		exp.Index = e.rewriteWord(quoteEscapedCharacters(index))
	}
	switch {
	case exp.Names != 0:
		return e.listNames(name, exp.Names)
	case exp.Excl && e.Vars[name].Kind == expand.Associative && isWord && index.Lit() == "@":
		// The expand package lists the keys of "${!m[@]}" in random order.
		return e.storeResult(listVariable(slices.Sorted(maps.Keys(e.Vars[name].Map))...), index)
	case exp.Repl != nil && isAnchored(exp.Repl):
		return e.replaceAnchored(&exp)
	case exp.Repl != nil:
		exp.Repl = &syntax.Replace{All: exp.Repl.All, Orig: e.rewriteWord(exp.Repl.Orig),
			With: e.rewriteWord(quoteEscapedCharacters(exp.Repl.With))}
	case exp.Exp != nil:
		exp.Exp = &syntax.Expansion{Op: exp.Exp.Op, Word: e.rewriteOperand(&exp)}
	}
	return &exp
}

// rewriteOperand rewrites the word after the operator in expansions such as ${x#word} and ${x:-word}.
func (e *wordExpander) rewriteOperand(exp *syntax.ParamExp) *syntax.Word {
	switch exp.Exp.Op {
	case syntax.RemSmallPrefix, syntax.RemLargePrefix, syntax.RemSmallSuffix, syntax.RemLargeSuffix:
		return e.deferPattern(*exp)
	case syntax.DefaultUnset, syntax.DefaultUnsetOrNull, syntax.AssignUnset, syntax.AssignUnsetOrNull:
		if exp.Index == nil && !exp.Excl && e.Get(exp.Param.Value).String() != "" {
			return nil // Drop the unused default value, because the expand package would still run its command substitutions.
		}
	}
	return e.rewriteWord(exp.Exp.Word)
}

// deferPattern returns a word that expands to the pattern of exp, such as $y in ${x#$y}. The pattern is expanded lazily, so that it sees
// earlier assignments in the same word, as in ${y:=a}${x#$y}. It is not expanded at all if x is empty.
func (e *wordExpander) deferPattern(exp syntax.ParamExp) *syntax.Word {
	hidden := e.storeResult(stringVariable(""), nil)
	if e.hiddenPatternVars == nil {
		e.hiddenPatternVars = map[string]*syntax.ParamExp{}
	}
	e.hiddenPatternVars[hidden.Param.Value] = &exp
	return &syntax.Word{Parts: []syntax.WordPart{hidden}}
}

// listNames implements ${!PREFIX@} and ${!PREFIX*}.
func (e *wordExpander) listNames(prefix string, op syntax.ParNamesOperator) *syntax.ParamExp {
	var names []string
	for _, name := range slices.Sorted(maps.Keys(e.Vars)) {
		if e.Vars[name].Set && strings.HasPrefix(name, prefix) {
			names = append(names, name)
		}
	}
	return e.storeResult(listVariable(names...), unquotedWord(op.String()))
}

// isAnchored reports whether a replacement has the form ${x/#pattern/text} or ${x/%pattern/text}.
func isAnchored(repl *syntax.Replace) bool {
	if repl.All || repl.Orig == nil {
		return false
	}
	first, ok := repl.Orig.Parts[0].(*syntax.Lit)
	return ok && strings.IndexAny(first.Value, "#%") == 0
}

// replaceAnchored implements ${x/#pattern/text} and ${x/%pattern/text}.
func (e *wordExpander) replaceAnchored(exp *syntax.ParamExp) *syntax.ParamExp {
	name := exp.Param.Value
	v := e.Get(name)
	if v.Kind == expand.Associative || exp.Excl {
		e.recordError(sim.Refusalf("${%s/#...} and ${%[1]s/%%...} are not modelled by ksim for this kind of variable", name))
	}
	if !v.Set {
		exp.Repl = nil // Bash replaces nothing in an unset variable, but the expand package would insert the text.
		return exp
	}
	glob, err := expandWord(e.runner, exp.Repl.Orig, e.streams, expand.Pattern)
	e.recordError(err)
	with, err := e.literalText(exp.Repl.With, e.streams)
	e.recordError(err)
	if e.err != nil {
		return exp
	}
	re := compileAnchoredPattern(glob)
	v.Str = re.ReplaceAllLiteralString(v.Str, with)
	v.List = slices.Clone(v.List)
	for i, element := range v.List {
		v.List[i] = re.ReplaceAllLiteralString(element, with)
	}
	if name == "@" || name == "*" {
		return e.storeResult(v, unquotedWord(name))
	}
	return e.storeResult(v, exp.Index)
}

// compileAnchoredPattern compiles a glob pattern whose first character anchors it at the start (#) or the end (%) of the text.
func compileAnchoredPattern(glob string) *regexp.Regexp {
	expr, err := pattern.Regexp(glob[1:], 0)
	if _, invalid := regexp.Compile(expr); err != nil || invalid != nil { // a malformed pattern is matched literally
		expr = regexp.QuoteMeta(strings.ToValidUTF8(glob[1:], "\uFFFD"))
	}
	if glob[0] == '#' {
		return regexp.MustCompile("^(?:" + expr + ")")
	}
	return regexp.MustCompile("(?:" + expr + ")$")
}

// storeResult stores a value in a hidden variable and returns an expansion of that variable with the given subscript, which may be nil.
func (e *wordExpander) storeResult(v expand.Variable, index syntax.ArithmExpr) *syntax.ParamExp {
	if e.hiddenResultVars == nil {
		e.hiddenResultVars = map[string]expand.Variable{}
	}
	name := "result " + strconv.Itoa(len(e.hiddenResultVars))
	e.hiddenResultVars[name] = v
	return &syntax.ParamExp{Param: &syntax.Lit{Value: name}, Index: index}
}

// quoteEscapedCharacters turns a\ b into a' 'b, because expand.Literal does not remove backslashes.
func quoteEscapedCharacters(word *syntax.Word) *syntax.Word {
	if word == nil {
		return nil
	}
	var parts []syntax.WordPart
	for _, part := range word.Parts {
		lit, ok := part.(*syntax.Lit)
		if !ok {
			parts = append(parts, part)
			continue
		}
		text := lit.Value
		for at := strings.IndexByte(text, '\\'); at >= 0 && at+1 < len(text); at = strings.IndexByte(text, '\\') {
			parts = append(parts, &syntax.Lit{Value: text[:at]}, &syntax.SglQuoted{Value: text[at+1 : at+2]})
			text = text[at+2:]
		}
		parts = append(parts, &syntax.Lit{Value: text})
	}
	return &syntax.Word{Parts: parts}
}

func quotedWord(text string) *syntax.Word {
	return &syntax.Word{Parts: []syntax.WordPart{&syntax.SglQuoted{Value: text}}}
}

func unquotedWord(text string) *syntax.Word {
	return &syntax.Word{Parts: []syntax.WordPart{&syntax.Lit{Value: text}}}
}

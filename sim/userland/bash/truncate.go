package bash

import (
	"io"
	"slices"

	"mvdan.cc/sh/v3/expand"
	"mvdan.cc/sh/v3/syntax"
)

// truncateIfAlsoInput immediately truncates the file that output is redirected to, if that file is one of names, and reports whether it
// did. As in bash, "sed s/a/z/ f > f" then reads an empty file.
func (r *runner) truncateIfAlsoInput(output io.Writer, names ...string) bool {
	disk := r.Machine.Disk()
	f, isFile := output.(*outputFile)
	if !isFile || f.opened || !disk.Exists(f.path) {
		return false
	}
	if !slices.ContainsFunc(names, func(name string) bool { return disk.Resolve(r.PathOnMachine(name)) == f.path }) {
		return false
	}
	return f.close() == nil
}

// truncatePipelineOutput truncates the output file of a pipeline before the stages start, if one of them names the file, as in
// "cat f | sort > f". In bash this is a race, which the truncation often wins.
func (r *runner) truncatePipelineOutput(stages []*syntax.Stmt, output io.Writer) {
	last := len(stages) - 1
	for _, redir := range stages[last].Redirs {
		if redir.Op != syntax.RdrOut && redir.Op != syntax.RdrClob && redir.Op != syntax.RdrAll {
			continue
		}
		name := r.expandIfSideEffectFree(redir.Word)
		if name != "" && r.CheckWrite(name) == nil { // if the file is not writable, the last stage reports the error when it runs
			r.truncateIfAlsoInput(r.newOutputFile(r.Machine.Disk().Resolve(r.PathOnMachine(name)), false), r.possibleInputFiles(stages[:last])...)
		}
	}
	if _, isFile := output.(*outputFile); isFile { // the pipeline is part of a group or function whose output is redirected
		r.truncateIfAlsoInput(output, r.possibleInputFiles(stages[:last])...)
	}
}

// possibleInputFiles returns the arguments and input files of the statements, expanded with expandIfSideEffectFree.
func (r *runner) possibleInputFiles(list []*syntax.Stmt) []string {
	var names []string
	for _, stmt := range list {
		if call, ok := stmt.Cmd.(*syntax.CallExpr); ok {
			for _, word := range call.Args {
				names = append(names, r.expandIfSideEffectFree(word))
			}
		}
		for _, redir := range stmt.Redirs {
			if redir.Op == syntax.RdrIn {
				names = append(names, r.expandIfSideEffectFree(redir.Word))
			}
		}
	}
	return names
}

// expandIfSideEffectFree expands a word that consists only of text and plain variables. It returns "" for any other word, whose expansion
// could have side effects.
func (r *runner) expandIfSideEffectFree(word *syntax.Word) string {
	for node := range syntax.Preorder(word) {
		switch node := node.(type) {
		case *syntax.Word, *syntax.Lit, *syntax.SglQuoted, *syntax.DblQuoted:
		case *syntax.ParamExp:
			if node.Exp != nil || node.Repl != nil || node.Index != nil || node.Param.Value == "RANDOM" {
				return ""
			}
		default:
			return ""
		}
	}
	text, _ := expand.Literal(&expand.Config{Env: environ{r}}, word) // ignore the error: the pipeline stage reports it when it runs
	return text
}

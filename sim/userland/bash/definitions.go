package bash

import (
	"slices"

	"mvdan.cc/sh/v3/syntax"
)

// DefinitionsOf returns the variables and functions that a script defines, and those that it uses before it has defined them, as
// "$NAME" and "the function NAME". Any command may be a function. Both lists are nil if the script cannot be parsed.
func DefinitionsOf(script string) (assigned, needed []string) {
	file, err := Parse(script, nil)
	if err != nil {
		return nil, nil
	}
	firstAssignment := map[string]syntax.Pos{}
	assign := func(name string, end syntax.Pos) {
		if !slices.Contains(assigned, name) {
			assigned = append(assigned, name)
			firstAssignment[name] = end
		}
	}
	use := func(name string, at syntax.Pos) {
		if end, isAssigned := firstAssignment[name]; !isAssigned || end.After(at) {
			needed = append(needed, name)
		}
	}
	var temporary []*syntax.Assign // assignments before a command, which hold only for it
	for node := range syntax.Preorder(file) {
		switch n := node.(type) {
		case *syntax.Assign:
			if n.Name != nil && !slices.Contains(temporary, n) {
				assign("$"+n.Name.Value, n.End())
			}
		case *syntax.WordIter:
			assign("$"+n.Name.Value, n.End())
		case *syntax.FuncDecl:
			assign("the function "+n.Name.Value, n.Pos())
		case *syntax.CallExpr:
			if len(n.Args) == 0 {
				continue
			}
			temporary = append(temporary, n.Assigns...)
			use("the function "+n.Args[0].Lit(), n.Pos())
			if n.Args[0].Lit() == "read" {
				for _, arg := range n.Args[1:] {
					assign("$"+arg.Lit(), arg.End())
				}
			}
		case *syntax.ParamExp:
			if n.Param != nil {
				use("$"+n.Param.Value, n.Param.Pos())
			}
		case *syntax.ArithmExp, *syntax.ArithmCmd, *syntax.CStyleLoop: // Here, a variable needs no dollar sign.
			for inner := range syntax.Preorder(n) {
				if target := targetOfArithmeticAssignment(inner); target != "" {
					assign("$"+target, inner.Pos())
				} else if name, ok := inner.(*syntax.Lit); ok {
					use("$"+name.Value, name.Pos())
				}
			}
		}
	}
	return assigned, needed
}

// targetOfArithmeticAssignment returns the variable that a node such as i=0 sets, or "" if the node is something else.
func targetOfArithmeticAssignment(node syntax.Node) string {
	if assignment, ok := node.(*syntax.BinaryArithm); ok && assignment.Op == syntax.Assgn {
		if target, ok := assignment.X.(*syntax.Word); ok {
			return target.Lit()
		}
	}
	return ""
}

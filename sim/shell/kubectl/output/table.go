package output

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// Models how kubectl prints the tables that API servers send (cli-runtime pkg/printers/tableprinter.go, v0.36).

// TablePrinter prints server-side tables of one kind, with the headers only once. Its exported fields correspond to flags of
// kubectl get.
type TablePrinter struct {
	Kind           schema.GroupKind // prefixed to each name if WithKind is set
	WithKind       bool
	WithNamespace  bool
	NoHeaders      bool
	Wide           bool
	ShowLabels     bool
	LabelColumns   []string // label keys to show as extra columns
	headersPrinted bool
}

// PrintObj implements Printer. obj is a *metav1.Table, or a watch event that contains one.
func (t *TablePrinter) PrintObj(obj runtime.Object, w io.Writer) error {
	event := ""
	if e, isEvent := obj.(*metav1.WatchEvent); isEvent {
		event, obj = fmt.Sprintf("%-8s", e.Type), e.Object.Object
	}
	table := obj.(*metav1.Table)
	if !t.NoHeaders && !t.headersPrinted && len(table.Rows) > 0 {
		t.headersPrinted = true
		t.printCells(w, t.headers(table.ColumnDefinitions, event != ""))
	}
	for i := range table.Rows {
		if err := t.printRow(w, table.ColumnDefinitions, &table.Rows[i], event); err != nil {
			return err
		}
	}
	return nil
}

func (t *TablePrinter) printCells(w io.Writer, cells []string) {
	fmt.Fprintln(w, strings.Join(cells, "\t"))
}

// showsColumn reports whether a column is printed. Low-priority columns appear only with -o wide.
func (t *TablePrinter) showsColumn(c *metav1.TableColumnDefinition) bool {
	return t.Wide || c.Priority == 0
}

func (t *TablePrinter) headers(columns []metav1.TableColumnDefinition, events bool) (cells []string) {
	if events {
		cells = append(cells, "EVENT")
	}
	if t.WithNamespace {
		cells = append(cells, "NAMESPACE")
	}
	for i := range columns {
		if t.showsColumn(&columns[i]) {
			cells = append(cells, strings.ToUpper(columns[i].Name))
		}
	}
	for _, label := range t.LabelColumns {
		cells = append(cells, strings.ToUpper(label[strings.LastIndex(label, "/")+1:]))
	}
	if t.ShowLabels {
		cells = append(cells, "LABELS")
	}
	return cells
}

func (t *TablePrinter) printRow(w io.Writer, columns []metav1.TableColumnDefinition, row *metav1.TableRow, event string) error {
	about, err := meta.Accessor(row.Object.Object)
	if err != nil {
		return err
	}
	var cells []string
	if event != "" {
		cells = append(cells, event)
	}
	if t.WithNamespace {
		cells = append(cells, about.GetNamespace())
	}
	named := slices.IndexFunc(columns, func(c metav1.TableColumnDefinition) bool { return c.Format == "name" })
	for i, cell := range row.Cells {
		if !t.showsColumn(&columns[i]) {
			continue
		}
		text := ""
		if cell != nil {
			text = fmt.Sprint(cell)
		}
		if i == named && t.WithKind {
			text = strings.ToLower(t.Kind.String()) + "/" + text
		}
		cells = append(cells, sanitizeCell(text))
	}
	for _, label := range t.LabelColumns {
		cells = append(cells, about.GetLabels()[label])
	}
	if t.ShowLabels {
		cells = append(cells, labels.FormatLabels(about.GetLabels()))
	}
	t.printCells(w, cells)
	return nil
}

// sanitizeCell truncates text after its first line and escapes terminal control characters.
func sanitizeCell(text string) string {
	if end := strings.IndexAny(text, "\f\n\r"); end >= 0 {
		return controlCharEscaper.Replace(text[:end]) + "..."
	}
	return controlCharEscaper.Replace(text)
}

var controlCharEscaper = strings.NewReplacer("\x1b", "^[", "\r", `\r`)

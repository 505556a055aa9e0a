package authoring

import (
	"ksim/internal/teach/drill"
	"ksim/internal/ui/cli"
)

// PrintLearnerCopy prints the learners' copy of the drill or exam that args[0] names.
func PrintLearnerCopy(s *cli.Streams, args []string) error {
	sealed, err := buildLearnerCopy(args[0])
	if err != nil {
		return err
	}
	_, err = cli.RawWriter(s.Out, s.OutIsTerminal).Write(sealed)
	return err
}

// buildLearnerCopy returns the learners' copy of a drill or an exam.
func buildLearnerCopy(word string) ([]byte, error) {
	exam, err := cli.LoadExam(word, false)
	if err != nil {
		return nil, err
	}
	if exam == nil {
		in, err := (&cli.LoadOptions{KeepAllSections: true}).LoadOne(word)
		if err != nil {
			return nil, err
		}
		return sealDrill(in)
	}
	var copies [][]byte
	for _, in := range exam.DrillInputs {
		sealed, err := sealDrill(in)
		if err != nil {
			return nil, err
		}
		copies = append(copies, sealed)
	}
	return exam.EncodeLearnerCopy(copies)
}

func sealDrill(in cli.ScenarioInput) ([]byte, error) {
	if err := in.CheckDrill(); err != nil {
		return nil, err
	}
	from, err := cli.FindScenario(in.Moment.ScenarioName)
	if err != nil {
		return nil, err
	}
	return drill.SealForLearners(from, in.Scenario)
}

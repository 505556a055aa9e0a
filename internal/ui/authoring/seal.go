package authoring

import (
	"ksim/internal/teach/drill"
	"ksim/internal/ui/cli"
)

// Seal prints the learners' copy of the drill or exam that args[0] names.
func Seal(s *cli.Streams, args []string) error {
	sealed, err := sealedCopy(args[0])
	if err != nil {
		return err
	}
	_, err = cli.RawWriter(s.Out, s.OutTerm).Write(sealed)
	return err
}

// sealedCopy returns the learners' copy of a drill or an exam.
func sealedCopy(word string) ([]byte, error) {
	exam, err := cli.LoadExam(word, false)
	if err != nil {
		return nil, err
	}
	if exam == nil {
		in, err := (&cli.Request{AsWritten: true}).LoadOne(word)
		if err != nil {
			return nil, err
		}
		return sealDrill(in)
	}
	var copies [][]byte
	for _, in := range exam.Inputs {
		sealed, err := sealDrill(in)
		if err != nil {
			return nil, err
		}
		copies = append(copies, sealed)
	}
	return exam.Seal(copies)
}

func sealDrill(in cli.Input) ([]byte, error) {
	if err := in.CheckDrill(); err != nil {
		return nil, err
	}
	from, err := cli.Find(in.Moment.ScenarioName)
	if err != nil {
		return nil, err
	}
	return drill.Seal(from, in.Scenario)
}

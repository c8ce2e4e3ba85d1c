package local

import (
	"context"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/conn"
)

// MarkRestartDue tells doctor which of the settings, and whether the RSA pair with this public key, wait for MySQL's next start. The marks
// are rows that change nothing, are in no binary log, and go with the process.
func (s Server) MarkRestartDue(ctx context.Context, settings Settings, publicRSA string) error {
	f, err := s.Facts(ctx)
	if err != nil {
		return err
	}
	loaded, err := s.run(ctx, []string{"SELECT HEX(VARIABLE_VALUE) FROM performance_schema.global_status " +
		"WHERE VARIABLE_NAME = 'Caching_sha2_password_rsa_public_key'"})
	if err != nil {
		return err
	}
	statements := []string{"DO 0"}
	mark := func(name string) {
		statements = append(statements, "INSERT IGNORE INTO performance_schema.setup_actors (HOST, USER) VALUES ('localhost', '"+name+"')")
	}
	marks := map[string]string{"report_host": conn.MarkNewReportHost, dependencyTracking: conn.MarkNewTracking}
	for _, s := range settings.Changes(f).Later {
		if name := marks[s.variableName()]; name != "" {
			mark(name)
		}
	}
	if publicRSA != "" && len(loaded) == 1 && strings.TrimSpace(unhex(loaded[0][0])) != strings.TrimSpace(publicRSA) {
		mark(conn.MarkNewRSAPair)
	}
	return s.exec(ctx, statements...)
}

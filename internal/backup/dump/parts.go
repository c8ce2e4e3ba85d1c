package dump

import (
	"context"
	"fmt"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// readParts reads the server-wide objects: plugins, components, loadable functions, federated servers and spatial reference systems.
func readParts(ctx context.Context, s *session) ([]snapshot.Part, error) {
	var out []snapshot.Part
	for _, read := range []struct {
		query string
		part  func(row []string) snapshot.Part
	}{
		{pluginsSQL, func(row []string) snapshot.Part {
			return snapshot.Part{Kind: strings.ToLower(row[2]) + " plugin", Name: row[0],
				Create: "INSTALL PLUGIN " + sqltext.Identifier(row[0]) + " SONAME " + sqltext.String(row[1])}
		}},
		{componentsSQL, func(row []string) snapshot.Part {
			return snapshot.Part{Kind: "component", Name: row[0], Create: "INSTALL COMPONENT " + sqltext.String(row[0])}
		}},
		{libraryFunctionsSQL, func(row []string) snapshot.Part {
			return snapshot.Part{Kind: "library function", Name: row[0],
				Create: fmt.Sprintf("CREATE %s %s RETURNS %s SONAME %s", row[1], sqltext.Identifier(row[0]), row[2], sqltext.String(row[3]))}
		}},
		{serversSQL, serverPart},
		{spatialSystemsSQL, func(row []string) snapshot.Part {
			create := "CREATE SPATIAL REFERENCE SYSTEM IF NOT EXISTS " + row[0] + " NAME " + sqltext.String(row[1])
			if row[2] != "" {
				create += " ORGANIZATION " + sqltext.String(row[2]) + " IDENTIFIED BY " + row[3]
			}
			if row[5] != "" {
				create += " DESCRIPTION " + sqltext.String(row[5])
			}
			return snapshot.Part{Kind: "spatial reference system", Name: row[0], Create: create + " DEFINITION " + sqltext.String(row[4])}
		}},
	} {
		rows, err := s.rows(ctx, read.query)
		if err != nil {
			return nil, fmt.Errorf("plugins, functions of libraries, servers and spatial reference systems: %w", err)
		}
		for _, row := range rows {
			out = append(out, read.part(row))
		}
	}
	return out, nil
}

// serverPart turns a row of mysql.servers, which FEDERATED tables refer to, into CREATE SERVER.
func serverPart(row []string) snapshot.Part {
	var options []string
	for i, name := range []string{"HOST", "DATABASE", "USER", "PASSWORD", "SOCKET", "OWNER"} {
		if value := row[i+2]; value != "" {
			options = append(options, name+" "+sqltext.String(value))
		}
	}
	options = append(options, "PORT "+row[8])
	return snapshot.Part{Kind: "server", Name: row[0],
		Create: fmt.Sprintf("CREATE SERVER %s FOREIGN DATA WRAPPER %s OPTIONS (%s)", sqltext.Identifier(row[0]), sqltext.Identifier(row[1]),
			strings.Join(options, ", "))}
}

// readTimeZones returns the names of the time zones that are loaded in the server.
func readTimeZones(ctx context.Context, s *session) (names []string, err error) {
	rows, err := s.rows(ctx, timeZonesSQL)
	if err != nil {
		return nil, fmt.Errorf("time zones: %w", err)
	}
	for _, row := range rows {
		names = append(names, row[0])
	}
	return names, nil
}

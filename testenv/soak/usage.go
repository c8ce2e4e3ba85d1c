package soak

import (
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
)

// Usage is what one process of a service takes.
type Usage struct {
	Service string
	Age     time.Duration
	// Memory is resident, and Disk that of the service's state directory. Both are in bytes.
	Memory, Disk         int64
	OpenFiles, DiskFiles int
}

func (u Usage) most(other Usage) Usage {
	return Usage{other.Service, max(u.Age, other.Age), max(u.Memory, other.Memory), max(u.Disk, other.Disk),
		max(u.OpenFiles, other.OpenFiles), max(u.DiskFiles, other.DiskFiles)}
}

// usageParts is into how many parts a run is cut. One with fewer rounds shows no trend.
const usageParts = 4

// UsageTable has the most that each service has taken in each quarter of some rounds. It shows whether that levels off.
func UsageTable(results []Result) string {
	var services []string
	most := map[string]*[usageParts]Usage{}
	for i, r := range results {
		for _, u := range r.Usage {
			if !slices.Contains(services, u.Service) {
				services, most[u.Service] = append(services, u.Service), new([usageParts]Usage)
			}
			quarter := &most[u.Service][i*usageParts/len(results)]
			*quarter = quarter.most(u)
		}
	}
	if len(services) == 0 || len(results) < usageParts {
		return ""
	}
	var text strings.Builder
	w := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "service\tquarter\toldest process\tmemory\topen files\tfiles on disk\tdisk")
	for _, service := range services {
		for i, u := range most[service] {
			fmt.Fprintf(w, "%s\t%d\t%s\t%d MiB\t%d\t%d\t%d KiB\n", service, i+1, u.Age.Round(time.Minute), u.Memory>>20, u.OpenFiles,
				u.DiskFiles, u.Disk>>10)
		}
	}
	w.Flush()
	return text.String()
}

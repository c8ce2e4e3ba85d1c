package metrics

import (
	"slices"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"github.com/failoverd/failoverd/internal/summary"
)

// filterByProducts wraps all in a gatherer that drops the samples of products not listed in products. It also drops the certificates'
// samples, which name their owners.
func filterByProducts(products []string, all prometheus.Gatherer) prometheus.Gatherer {
	hidden := func(label *dto.LabelPair) bool {
		name, value := label.GetName(), label.GetValue()
		return name == "role" || name == "kind" && value == string(summary.CertificateEnds) ||
			name == "product" && value != "" && !slices.Contains(products, value)
	}
	return prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
		families, err := all.Gather()
		for _, family := range families {
			family.Metric = slices.DeleteFunc(family.Metric, func(m *dto.Metric) bool { return slices.ContainsFunc(m.GetLabel(), hidden) })
		}
		return slices.DeleteFunc(families, func(family *dto.MetricFamily) bool { return len(family.Metric) == 0 }), err
	})
}

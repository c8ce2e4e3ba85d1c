package sim

import (
	"flag"
	"log"
	"runtime/debug"
	"testing"
)

// short is what -short means here, unless the command line gives these flags itself. All tests together take minutes.
var short = map[string]string{
	"test.run": "^(TestSeeds|TestNewLeaderFinishesAFailoverWithOnePromotion|TestTwoSitesKeepTheirPromises)$",
	"seeds":    "100",
}

func TestMain(m *testing.M) {
	flag.Parse()
	debug.SetGCPercent(1000) // worlds are small and short
	if testing.Short() {
		flag.Visit(func(given *flag.Flag) { delete(short, given.Name) })
		for name, value := range short {
			if err := flag.Set(name, value); err != nil {
				log.Fatal(err)
			}
		}
	}
	m.Run()
}

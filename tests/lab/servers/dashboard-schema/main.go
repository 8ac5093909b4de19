// Copyright: (c) 2026, the custodes.security_dr authors
// GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
// SPDX-License-Identifier: GPL-3.0-or-later

// Validate the dashboard on the standard input. Unknown fields, missing fields and wrong types are errors.
package main

import (
	"io"
	"log"
	"os"

	"github.com/grafana/grafana-foundation-sdk/go/cog"
	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
	"github.com/grafana/grafana-foundation-sdk/go/prometheus"
	"github.com/grafana/grafana-foundation-sdk/go/stat"
	"github.com/grafana/grafana-foundation-sdk/go/table"
	"github.com/grafana/grafana-foundation-sdk/go/timeseries"
)

func main() {
	runtime := cog.NewRuntime()
	runtime.RegisterDataqueryVariant(prometheus.VariantConfig())
	runtime.RegisterPanelcfgVariant(stat.VariantConfig())
	runtime.RegisterPanelcfgVariant(table.VariantConfig())
	runtime.RegisterPanelcfgVariant(timeseries.VariantConfig())

	var parsed dashboard.Dashboard
	raw, err := io.ReadAll(os.Stdin)
	check(err)
	check(parsed.UnmarshalJSONStrict(raw))
	check(parsed.Validate())
}

func check(err error) {
	// The SDK returns an empty list of errors for a valid dashboard.
	if list, isList := err.(cog.BuildErrors); err != nil && (!isList || len(list) > 0) {
		log.Fatal(err)
	}
}

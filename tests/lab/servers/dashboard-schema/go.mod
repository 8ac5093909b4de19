// Builds the program that validates a dashboard with the types that Grafana generates from its schemas.
module custodes.invalid/lab/dashboard-schema

go 1.27.0

require github.com/grafana/grafana-foundation-sdk/go v0.0.22

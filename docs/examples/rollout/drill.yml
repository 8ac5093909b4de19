---
# The two values that a dry run cannot find.
dr_drill_receiver: {type: webhook, url: "https://pager.example.com/arrived"}   # lists the received alerts
dr_drill_certificates_renew: {command: [/usr/local/sbin/renew-certificate, --force]}

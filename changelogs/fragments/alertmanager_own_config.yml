---
minor_changes:
  - alertmanager_config and the alertmanager_routes role - add the options ``config``, ``templates`` and ``mute_time_intervals`` for your own routes,
    inhibit rules, time intervals, templates, and receivers of every type that Alertmanager supports.
  - alertmanager_delivery_test and the test_alert_delivery playbook - test the delivery to every receiver of a running Alertmanager.
breaking_changes:
  - alertmanager_config and the alertmanager_routes role - refuse to replace a configuration that they did not write, unless ``config`` has a route or
    ``replace`` is true.
bugfixes:
  - AlertmanagerDeliveryFailing - report a hanging receiver within two minutes. The routes now have a ``group_interval`` of 30 seconds.
  - alertmanager_config - alerts without a ``cluster`` label, or from different namespaces, no longer inhibit each other or share a notification.

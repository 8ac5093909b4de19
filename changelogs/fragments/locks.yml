minor_changes:
  - Installation - the locks of the controller and of the snapshot agent have the latest libraries, such as boto3 1.45.16.

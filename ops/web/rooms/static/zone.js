// Suggest the browser's time zone while the cluster has none.
const field = document.getElementById("zona");
field.value ||= Intl.DateTimeFormat().resolvedOptions().timeZone ?? "";

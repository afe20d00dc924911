// Copies the address of a feed to the clipboard.

const address = document.getElementById("enlace");
const button = document.getElementById("copy");
const status = document.getElementById("copy-status");

button.hidden = false;
button.onclick = async () => {
  try {
    await navigator.clipboard.writeText(address.value);
    status.textContent = status.dataset.copied;
  } catch {
    // Browsers deny access to the clipboard without HTTPS.
    address.focus();
    address.select();
    status.textContent = status.dataset.failed;
  }
};

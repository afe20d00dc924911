// Suggest the browser's time zone. As a custom element, it also works in a part of the page that a live update replaces.
customElements.define("browser-zone", class extends HTMLElement {
  connectedCallback() {
    const zone = Intl.DateTimeFormat().resolvedOptions().timeZone;
    if (zone) this.textContent = zone;
  }
});

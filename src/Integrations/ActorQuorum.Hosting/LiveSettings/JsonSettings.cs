namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Specifies how a key whose value is a JSON object or array appears in the configuration.</summary>
public enum JsonSettings
{
    /// <summary>The value becomes a configuration section, exactly as the same JSON would in <c>appsettings.json</c>.</summary>
    AsSections,

    /// <summary>
    /// The value becomes a configuration section whose own value is the JSON text. A library that accepts either a value or a section uses
    /// the text.
    /// </summary>
    AsSectionsAndText,
}

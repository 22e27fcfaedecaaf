namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Specifies how a key whose value is a JSON object or array appears in the configuration.</summary>
public enum JsonSettings
{
    /// <summary>A section, exactly as the same text in <c>appsettings.json</c>.</summary>
    AsSections,

    /// <summary>A section that also has the text as its value. A library that accepts a value or a section takes the text.</summary>
    AsSectionsAndText,
}

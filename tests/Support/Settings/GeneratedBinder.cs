using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace ActorQuorum.Tests.Support;

/// <summary>Binds options with .NET's generated binder, as a trimmed application does. Only this project enables the generator.</summary>
internal static class GeneratedBinder
{
    public static void Bind(OptionsBuilder<ShopOptions> options, string section) => options.BindConfiguration(section);
}

internal sealed class ShopOptions
{
    public List<string> Regions { get; set; } = [];

    public int Discount { get; set; }

    public string Title { get; set; } = "";
}

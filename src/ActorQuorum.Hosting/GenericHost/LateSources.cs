using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace ActorQuorum.Hosting.GenericHost;

/// <summary>
/// Asks the tool that has started the program which sources it will add to the configuration. Such a tool changes each builder that is
/// announced to it. WebApplicationFactory can give another connection in this way, and <c>dotnet ef</c> adds nothing.
/// </summary>
internal sealed class LateSources : IHostBuilder
{
    private readonly List<Action<HostBuilderContext, IConfigurationBuilder>> _additions = [];

    public IDictionary<object, object> Properties { get; } = new Dictionary<object, object>();

    /// <summary>Reads from the configuration as the built host will have it.</summary>
    [UnconditionalSuppressMessage("Trimming", "IL2026", Justification = "The listeners use the payload only as an IHostBuilder.")]
    public static T Read<T>(IHostApplicationBuilder builder, Func<IConfiguration, T> read)
    {
        var late = new LateSources();
        using (var hosting = new DiagnosticListener("Microsoft.Extensions.Hosting")) hosting.Write("HostBuilding", late);
        using var configuration = new ConfigurationManager();
        foreach (var property in builder.Configuration.Properties) ((IConfigurationBuilder)configuration).Properties.Add(property);
        configuration.AddConfiguration(builder.Configuration);
        var context = new HostBuilderContext(late.Properties) { Configuration = configuration, HostingEnvironment = builder.Environment };
        foreach (var add in late._additions) add(context, configuration);
        return read(configuration);
    }

    public IHostBuilder ConfigureHostConfiguration(Action<IConfigurationBuilder> configureDelegate) =>
        ConfigureAppConfiguration((_, sources) => configureDelegate(sources));

    public IHostBuilder ConfigureAppConfiguration(Action<HostBuilderContext, IConfigurationBuilder> configureDelegate)
    {
        _additions.Add(configureDelegate);
        return this;
    }

    public IHostBuilder ConfigureServices(Action<HostBuilderContext, IServiceCollection> configureDelegate) => this;

    public IHostBuilder ConfigureContainer<TContainer>(Action<HostBuilderContext, TContainer> configureDelegate) => this;

    public IHostBuilder UseServiceProviderFactory<TContainer>(IServiceProviderFactory<TContainer> factory)
        where TContainer : notnull => this;

    public IHostBuilder UseServiceProviderFactory<TContainer>(Func<HostBuilderContext, IServiceProviderFactory<TContainer>> factory)
        where TContainer : notnull => this;

    public IHost Build() => throw new NotSupportedException();
}

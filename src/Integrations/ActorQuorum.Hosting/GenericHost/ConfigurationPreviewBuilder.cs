using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace ActorQuorum.Hosting.GenericHost;

/// <summary>
/// Predicts the configuration of the built host, including the sources that a tool such as WebApplicationFactory adds only during
/// <c>Build</c>. The configuration provider uses it when its first connection fails, because such a source can override the connection
/// string.
/// </summary>
/// <remarks>
/// These tools listen for the <c>HostBuilding</c> diagnostic event and configure the <see cref="IHostBuilder"/> that it carries. This class
/// is a fake builder: it raises that event with itself as the payload, and records the configuration callbacks that it receives. <c>dotnet
/// ef</c> listens too, but adds no sources.
/// </remarks>
internal sealed class ConfigurationPreviewBuilder : IHostBuilder
{
    private readonly List<Action<HostBuilderContext, IConfigurationBuilder>> _configureCallbacks = [];

    public IDictionary<object, object> Properties { get; } = new Dictionary<object, object>();

    /// <summary>
    /// Calls <paramref name="read"/> with the builder's current configuration plus the sources that the listeners would add.
    /// </summary>
    [UnconditionalSuppressMessage("Trimming", "IL2026", Justification = "The listeners use the payload only as an IHostBuilder.")]
    public static T Read<T>(IHostApplicationBuilder builder, Func<IConfiguration, T> read)
    {
        var late = new ConfigurationPreviewBuilder();
        using (var hosting = new DiagnosticListener("Microsoft.Extensions.Hosting")) hosting.Write("HostBuilding", late);
        using var configuration = new ConfigurationManager();
        foreach (var property in builder.Configuration.Properties) ((IConfigurationBuilder)configuration).Properties.Add(property);
        configuration.AddConfiguration(builder.Configuration);
        var context = new HostBuilderContext(late.Properties) { Configuration = configuration, HostingEnvironment = builder.Environment };
        foreach (var add in late._configureCallbacks) add(context, configuration);
        return read(configuration);
    }

    public IHostBuilder ConfigureHostConfiguration(Action<IConfigurationBuilder> configureDelegate) =>
        ConfigureAppConfiguration((_, sources) => configureDelegate(sources));

    public IHostBuilder ConfigureAppConfiguration(Action<HostBuilderContext, IConfigurationBuilder> configureDelegate)
    {
        _configureCallbacks.Add(configureDelegate);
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

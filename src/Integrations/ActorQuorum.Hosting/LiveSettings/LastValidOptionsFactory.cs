using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using ActorQuorum.GenericHost;
using ActorQuorum.Hosting.LiveSettings;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace ActorQuorum.LiveSettings;

/// <summary>
/// The options factory that <c>KeepLastValid</c> registers. When changed settings cannot be bound or fail validation, it returns the last
/// valid options of the same name, logs the error, and reports it to the readiness health check.
/// </summary>
internal sealed class LastValidOptionsFactory<
    [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicParameterlessConstructor)] T>(
    IEnumerable<IConfigureOptions<T>> setups, IEnumerable<IPostConfigureOptions<T>> postConfigures,
    IEnumerable<IValidateOptions<T>> validators,
    RejectedSettings rejected, ILogger<QuorumConfigurationProvider> log) : IOptionsFactory<T>
    where T : class
{
    private readonly OptionsFactory<T> _inner = new(setups, postConfigures, validators);
    private readonly ConcurrentDictionary<string, T> _lastValid = [];

    public T Create(string name)
    {
        var key = (typeof(T), name);
        try
        {
            var options = Bind(name);
            _lastValid[name] = options;
            if (rejected.Options.TryRemove(key, out _)) log.LogInformation("The settings for {Options} are valid again", typeof(T).Name);
            return options;
        }
        catch (Exception error) when (_lastValid.TryGetValue(name, out var last))
        {
            if (rejected.Options.GetValueOrDefault(key) != error.Message)
                log.LogError("{Options} keeps its last valid values: {Reason}", typeof(T).Name, error.Message);
            rejected.Options[key] = error.Message;
            return last;
        }
    }

    /// <summary>
    /// Binds and validates the options, retrying once, because settings that change during the binding can cause a spurious failure.
    /// </summary>
    private T Bind(string name)
    {
        try
        {
            return OptionsBindingContext.Bind(() => _inner.Create(name));
        }
        catch (InvalidOperationException)
        {
            return OptionsBindingContext.Bind(() => _inner.Create(name));
        }
    }
}

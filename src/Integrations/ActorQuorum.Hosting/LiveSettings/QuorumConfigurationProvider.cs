using System.Runtime.CompilerServices;
using ActorQuorum.Client;
using ActorQuorum.Copies;
using ActorQuorum.Hosting.LiveSettings;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorQuorum.LiveSettings;

/// <summary>
/// A .NET configuration provider that exposes the keys under a prefix as settings: the key <c>PREFIX</c> + <c>Shop/Title</c> becomes
/// <c>Shop:Title</c>. It follows the keys through a <see cref="LocalCopy"/> (an in-memory cache that a watch keeps current), and raises a
/// reload for each change.
/// </summary>
/// <remarks>
/// The provider is also its own <see cref="IConfigurationSource"/>, so a builder that rebuilds its sources gets the same running instance.
/// If the cluster is replaced by an empty one, the previous settings stay in use until their keys are restored. The base class's
/// <see cref="ConfigurationProvider.Data"/> has only the values that the application sets itself, which last until the next change.
/// </remarks>
internal sealed class QuorumConfigurationProvider(string prefix, JsonSettings json, bool isOptional, TimeSpan startupTimeout)
    : ConfigurationProvider, IConfigurationSource, IDisposable
{
    /// <summary>How long <c>Reload</c> waits for the keys. A response that arrives later still updates the settings.</summary>
    private static readonly TimeSpan s_maxReload = TimeSpan.FromSeconds(2);

    private readonly Lock _publishLock = new();
    private volatile ILogger _log = NullLogger.Instance;
    private volatile LocalCopy? _copy;
    private QuorumClient? _client;
    private int _referenceCount;

    /// <summary>The settings that readers see. They do not change while the listeners of a reload run.</summary>
    private volatile StoredSettings _published = new(json, PrefixBytes: 0);

    /// <summary>
    /// The settings after the copy's last batch of changes. Each copy has its own box, because a stopped copy can still deliver a batch.
    /// </summary>
    private volatile StrongBox<StoredSettings> _latest = new();

    /// <summary>
    /// The period in which the client followed the cluster that the latest settings came from. It ends when that cluster is restored or
    /// replaced.
    /// </summary>
    private ClusterEpoch? _sourceCluster;

    /// <summary>The options of the client that this provider creates and disposes, or null if it is given a <see cref="Store"/>.</summary>
    public QuorumClientOptions? ClientOptions { get; set; }

    /// <summary>The store that has the settings. It is null until the client or a host's embedded node is available.</summary>
    public QuorumStore? Store { get; set; }

    /// <summary>Called once if required settings cannot be read. It returns other <see cref="ClientOptions"/> to try, or null.</summary>
    public Func<QuorumClientOptions?>? Fallback { get; set; }

    /// <summary>Why the published settings differ from those in the cluster, or null if they do not.</summary>
    public string? Problem => _published.Problem
        ?? (_copy?.Current.Problem is null ? null : $"The settings under '{prefix}' cannot be read, so they may be out of date.");

    public IConfigurationProvider Build(IConfigurationBuilder builder)
    {
        Interlocked.Increment(ref _referenceCount);
        return this;
    }

    /// <inheritdoc cref="Start"/>
    public override void Load()
    {
        // Load is also called for a reload. A change listener can request one while this thread holds the publish lock, and waiting for a
        // read under that lock would block all updates, so the read is skipped then.
        if (_copy is not { } copy) Start();
        else if (!_publishLock.IsHeldByCurrentThread && Scheduler.TryWait(Scheduler.Run(copy.ReadAgainAsync), s_maxReload)) Publish(copy);
    }

    public override IEnumerable<string> GetChildKeys(IEnumerable<string> earlierKeys, string? parentPath)
    {
        if (OptionsBindingContext.Observe(parentPath ?? "", isListing: true) is { } section) RequireBindable(section);
        return base.GetChildKeys(_published.ListChildKeys(parentPath is null ? "" : $"{parentPath}:").Concat(earlierKeys), parentPath);
    }

    public override bool TryGet(string key, out string? value)
    {
        var isStored = base.TryGet(key, out value) || _published.TryGet(key, out value);
        if (OptionsBindingContext.Observe(key, isListing: false) is not { } section) return isStored;
        RequireBindable(section);

        // The generated binder skips an empty value that it cannot convert, which leaves the property at its default.
        var expected = value is "" ? OptionsShapeValidator.CheckEmptyValue(OptionsBindingContext.Options!, key[section.Length..]) : null;
        return expected is null ? isStored : throw CreateMismatchError(key, expected);
    }

    /// <summary>
    /// Throws if a stored setting has the wrong shape for <paramref name="options"/>, or if the binder has dropped a collection item.
    /// </summary>
    public void ValidateBinding(string section, object options, object defaults, IConfiguration merged)
    {
        var shape = new OptionsShapeValidator(_published, merged);
        if (shape.FindMismatch(section, options.GetType()) is var (name, expected)) throw CreateMismatchError(name, expected);
        if (new DroppedItemDetector(shape, merged).Find(section, options.GetType(), options, defaults) is { } incomplete)
        {
            throw new InvalidOperationException(
                $"An item of '{prefix}{incomplete.Replace(':', '/')}' could not be bound. Check that no item is a duplicate, "
                + "and that each item has all values that its type needs. Call KeepLastValid after the options are bound.");
        }
    }

    /// <summary>Discards the current settings, and loads those of a different cluster.</summary>
    public void SwitchTo(QuorumClientOptions options)
    {
        Stop();
        ClientOptions = options;
        lock (_publishLock) _published = new(json, PrefixBytes: 0);
        Start();
    }

    /// <summary>
    /// Loads the settings and starts to watch them. Does nothing if the provider is already running or cannot connect yet.
    /// </summary>
    /// <exception cref="QuorumException">The settings cannot be read, and are not optional.</exception>
    public void Start()
    {
        if (_copy is not null) return;
        if (ClientOptions is not null)
        {
            _client = new(ClientOptions);
            Store = _client.Store;
        }

        if (Store is null) return;
        var latest = _latest = new(new StoredSettings(json, Bytes.FromString(prefix).Length));
        var copy = _copy = new(
            Store, StoreRange.StartingWith(prefix), LocalCopy.DefaultMaxBytes,
            (before, batch) => latest.Value = Apply(latest.Value!, before, batch));
        try
        {
            Scheduler.Wait(() => copy.LoadAsync(startupTimeout));
            Publish(copy);
        }
        catch (QuorumException error) when (!isOptional)
        {
            Stop();
            if (Fallback?.Invoke() is { } other)
            {
                Fallback = null;
                SwitchTo(other);
                return;
            }

            var advice = error.Error == QuorumError.Refused ? "" : " To start without them, pass optional: true.";
            throw error.Wrap($"Cannot read the settings under '{prefix}': {error.Message.TrimEnd('.')}.{advice}");
        }
        catch (QuorumException)
        {
            // The settings are optional. The local copy keeps retrying, and they are published once it succeeds.
        }

        _ = Task.Run(() => FollowAsync(copy));
    }

    public void StartLogging(ILogger log)
    {
        _log = log;
        foreach (var warning in _latest.Value?.Warnings ?? []) Warn(warning);
        if (_copy?.Current.Problem is { } problem) Warn(problem);
    }

    /// <summary>
    /// Stops the provider when its last reference is released. References are counted because a builder whose sources change builds them
    /// again before it disposes the earlier providers.
    /// </summary>
    public void Dispose()
    {
        if (Interlocked.Decrement(ref _referenceCount) <= 0) Stop();
    }

    public void Stop()
    {
        _copy?.Dispose();
        _client?.Dispose();
        _copy = null;
    }

    public override string ToString() => $"ActorQuorum '{prefix}'";

    /// <summary>
    /// Throws if the section that is being bound holds plain text, or an array in place of an object, because the binder would otherwise
    /// reset all options to their defaults.
    /// </summary>
    private void RequireBindable(string section)
    {
        if (_published.IsText(section)
            || (_published.Find(section) is { IsArrayInPlaceOfObject: true } && !OptionsBindingContext.IsCollection))
            throw CreateMismatchError(section, OptionsShapeValidator.ExpectedObject);
    }

    private InvalidOperationException CreateMismatchError(string name, string expected) =>
        new($"The key '{prefix}{name.Replace(':', '/')}' is not {expected}. Correct it, or delete it.");

    private async Task FollowAsync(LocalCopy copy)
    {
        var hadProblem = copy.Current.Problem is not null;
        await foreach (var state in copy.FollowAsync().ConfigureAwait(false))
        {
            if (copy != _copy) return;
            if (state.Problem is { } problem && !hadProblem) Warn(problem);
            if (state.IsCurrent && hadProblem) _log.LogInformation("The settings under {Prefix} are current again", prefix);
            hadProblem = state.Problem is not null;
            Publish(copy);
        }
    }

    private void Warn(string warning) => _log.LogWarning("The key {Problem}", warning);

    private void Warn(Exception problem) =>
        _log.LogWarning("The settings under {Prefix} stay as they are, because they cannot be read: {Reason}", prefix, problem.Message);

    /// <summary>Returns the settings after a batch of the copy. It returns the same instance if no key has changed.</summary>
    private StoredSettings Apply(StoredSettings settings, LocalCopyState before, StoreChanges batch)
    {
        if (!batch.IsSnapshot) return batch.Changes is [] ? settings : settings.Apply(batch.Changes, Warn);
        var wasReplaced = _sourceCluster is { HasEnded: true };
        _sourceCluster = Store?.Gateway.Epoch;
        if (batch.Changes.Select(change => change.Entry).SequenceEqual(before.Entries.Values)) return settings;

        // The keys vanished because the cluster was replaced, and not because someone deleted them, so keep them.
        if (wasReplaced && batch.Changes is [])
        {
            settings = settings.Retain();
            _log.LogWarning("The settings stay as they are. {Reason}", settings.Problem);
            return settings;
        }

        var deletes = before.Entries.Keys.Select(key => new StoreChange(key, Entry: null, Previous: null));
        return settings.Apply(deletes.Concat(batch.Changes), Warn);
    }

    /// <summary>
    /// Publishes the latest settings of <paramref name="copy"/>. They are read inside the lock, so that older settings never overwrite
    /// newer ones.
    /// </summary>
    private void Publish(LocalCopy copy)
    {
        lock (_publishLock)
        {
            // Ignore a copy that SwitchTo has replaced, and one that has not been loaded yet (revision zero).
            var revision = copy.Current.Revision;
            if (copy != _copy || revision == 0 || ReferenceEquals(_latest.Value, _published)) return;
            _published = _latest.Value!;
            Data = new Dictionary<string, string?>(StringComparer.OrdinalIgnoreCase);
            try
            {
                OnReload();
            }
            catch (AggregateException error)
            {
                // A listener that rejects a value must not stop the watch, or the change that corrects the value would never arrive.
                _log.LogError(error, "The application rejected revision {Revision} of the settings under {Prefix}", revision, prefix);
            }
        }
    }
}

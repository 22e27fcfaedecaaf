using ActorQuorum.LiveSettings;
using ActorQuorum.Stores;
using Microsoft.Extensions.DependencyInjection;

namespace ActorQuorum.Server.Tests.Hosting;

/// <summary>Applies changes to the settings of one replica without a cluster, and records their warnings.</summary>
internal sealed class SettingsHistory(JsonSettings json)
{
    public StoredSettings Current { get; set; } = new(json, PrefixBytes: 0);

    public List<string> Warnings { get; } = [];

    public bool HasRejectedDocument => Current.Problem?.Contains("is invalid") == true;

    /// <summary>Each name once, with the value that a lookup returns.</summary>
    public List<KeyValuePair<string, string?>> Values =>
    [
        .. Current.ListValues("").Select(value => value.Name).Distinct(StringComparer.OrdinalIgnoreCase)
            .Select(name => KeyValuePair.Create(name, Get(name))),
    ];

    public string? Get(string name) => Current.TryGet(name, out var text) ? text : "(absent)";

    /// <summary>Stores the entries in one transaction, and returns the resulting <see cref="Values"/>.</summary>
    public List<KeyValuePair<string, string?>> Put(params StoreEntry[] entries)
    {
        Current = Current.Apply(entries.Select(entry => new StoreChange(entry.Key, entry, Previous: null)), Warnings.Add);
        return Values;
    }

    public void Delete(string key) => Current = Current.Apply([new StoreChange(key, Entry: null, Previous: null)], Warnings.Add);
}

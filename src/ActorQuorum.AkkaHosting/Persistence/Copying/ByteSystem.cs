using System.Globalization;
using System.Text.RegularExpressions;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Serialization;

namespace ActorQuorum.AkkaHosting.Persistence.Copying;

/// <summary>
/// Creates a second actor system with the plugins of the caller's, in which every serializer id gives a <see cref="StoredPayload"/>. So
/// a copy needs none of the events' classes, and the caller's own actors are not affected.
/// </summary>
internal static partial class ByteSystem
{
    /// <summary>The second system must not open a port, join a cluster, end the process, or pass over an unreadable snapshot.</summary>
    private static readonly Config s_settings = ConfigurationFactory.ParseString("""
        akka {
          extensions = []
          log-config-on-start = off
          log-serializer-override-on-start = off
          actor { provider = local, serialize-messages = off, serialize-creators = off }
          coordinated-shutdown { exit-clr = off, run-by-clr-shutdown-hook = off }
          persistence.journal.auto-start-journals = []
          persistence.snapshot-store.auto-start-snapshot-stores = []
          persistence.snapshot-store.local.max-load-attempts = 1
        }
        """);

    /// <param name="original">The caller's system.</param>
    /// <param name="sides">The source and the target.</param>
    /// <param name="moreIds">The ids of serializers that it does not have.</param>
    public static ExtendedActorSystem Start(ExtendedActorSystem original, CopySettings[] sides, IEnumerable<int> moreIds)
    {
        var own = original.Settings.Setup.Get<SerializationSetup>().GetOrElse(SerializationSetup.Create(static _ => []));
        List<SerializerDetails> known = [.. ListConfigured(original), .. own.CreateSerializers(original)];
        HashSet<int> ids = [.. known.Select(details => details.Serializer.Identifier), .. moreIds];

        // A row without a serializer id finds its serializer by type. So does a plugin that wraps events, and it needs the real one.
        var wrapping = sides.SelectMany(side => side.ListClasses()).Append(typeof(Persistent)).Select(type => type.Assembly).ToHashSet();
        var replaced = known.GroupBy(details => details.Alias).Select(sameName => sameName.Last())
            .Where(details => !details.UseFor.IsEmpty || !wrapping.Contains(details.Serializer.GetType().Assembly)).ToList();
        var serializers = SerializationSetup.Create(system => [.. CreateSerializers(system, ids, replaced)]);

        var overrides = ConfigurationFactory.ParseString(string.Join('\n', sides.SelectMany(side => side.ListOverrides())));
        var bootstrap = BootstrapSetup.Create().WithConfig(s_settings.WithFallback(overrides).WithFallback(original.Settings.Config));
        var setup = original.Settings.Setup.And(bootstrap).And(serializers);
        if (sides.Any(side => side.UsesQuorum)) setup = setup.And(new QuorumSetup(QuorumSetup.GetStore(original)));
        return (ExtendedActorSystem)ActorSystem.Create(original.Name, setup);
    }

    /// <summary>Returns the serializer id that an error has missed, or null. Akka has no other way to tell it.</summary>
    public static int? FindUnknownId(Exception error) =>
        UnknownSerializer().Match(error.ToString()) is { Success: true } match
            ? int.Parse(match.Groups[1].ValueSpan, CultureInfo.InvariantCulture)
            : null;

    /// <summary>Whether an error says that stored bytes were passed where their object is needed.</summary>
    public static bool NeedsObject(Exception error) =>
        error.InnerException is ArgumentException cause && cause.Message.Contains(nameof(StoredPayload), StringComparison.Ordinal);

    [GeneratedRegex(@"Cannot find serializer with id \[(-?[0-9]{1,10})\]")]
    private static partial Regex UnknownSerializer();

    private static IEnumerable<SerializerDetails> ListConfigured(ExtendedActorSystem system)
    {
        var settings = system.Settings.Config.GetConfig("akka.actor.serialization-settings");
        foreach (var (name, className) in system.Settings.Config.GetConfig("akka.actor.serializers").AsEnumerable())
        {
            if (Type.GetType(className.GetString()) is not { } type) continue;
            object[] arguments = settings.GetConfig(name) is { IsEmpty: false } own ? [system, own] : [system];
            yield return SerializerDetails.Create(name, (Serializer)Activator.CreateInstance(type, arguments)!, []);
        }
    }

    private static IEnumerable<SerializerDetails> CreateSerializers(
        ExtendedActorSystem system, IEnumerable<int> ids, List<SerializerDetails> replaced)
    {
        var type = typeof(object);
        foreach (var id in ids)
        {
            type = typeof(StoredPayload.Of<>).MakeGenericType(type);
            yield return SerializerDetails.Create($"stored-{id}", new StoredPayload.PassingSerializer(system, id, type), [type]);
            foreach (var real in replaced.Where(details => details.Serializer.Identifier == id))
            {
                var passing = new StoredPayload.PassingSerializer(system, id, type, real.Serializer);
                yield return SerializerDetails.Create(real.Alias, passing, real.UseFor);
            }
        }
    }
}

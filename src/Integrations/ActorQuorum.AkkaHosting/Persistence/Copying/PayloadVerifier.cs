using ActorQuorum.AkkaHosting.Persistence.Access;
using Akka.Util;

namespace ActorQuorum.AkkaHosting.Persistence.Copying;

/// <summary>
/// Verifies that <see cref="JournalCopy"/> preserves the payload of an event or a snapshot. It compares bytes if the payload is copied as a
/// <see cref="StoredPayload"/>, and otherwise compares the objects' fields.
/// </summary>
internal sealed class PayloadVerifier(CopySystems systems)
{
    /// <summary>
    /// Whether two manifests are equivalent. A source row without a serializer ID can name its class in any form, whereas the copy uses
    /// Akka's short form.
    /// </summary>
    public static bool IsSameManifest(string source, string target)
    {
        try
        {
            return source == target || Type.GetType(source)?.TypeQualifiedName() == target;
        }
        catch (Exception e) when (e is FileLoadException or ArgumentException)
        {
            return false;
        }
    }

    /// <summary>Describes the part in which two payloads differ, or returns null if they are equal.</summary>
    public string? Compare(object source, object target)
    {
        if (source is not StoredPayload bytes) return AreEqualAsObjects(source, target) ? null : "the payload";
        if (target is not StoredPayload copy) return "the form of the payload";
        var part = bytes.Compare(copy);

        // Accept a copy that only lacks the manifest, if it deserializes to an equal object. An earlier run that copied objects instead of
        // bytes will have dropped a manifest that the serializer does not need.
        return part is not null && bytes.EqualsWithoutManifest(copy) && AreEqualAsObjects(source, target) ? null : part;
    }

    /// <exception cref="InvalidDataException">The payload is an object that its serializer would change.</exception>
    public void RequireRoundTrip(object payload, JournalItem item)
    {
        if (payload is StoredPayload) return;
        Exception? cause = null;
        try
        {
            var (serializerId, manifest, bytes) = Payloads.Serialize(systems.Of(item), payload);
            if (ObjectComparison.AreSame(payload, systems.Caller.Serialization.Deserialize(bytes, serializerId, manifest), Read)) return;
        }
        catch (Exception e)
        {
            cause = e;
        }

        throw new InvalidDataException(
            $"Cannot copy {item}, because the serializer of {payload.GetType()} does not restore all of its fields. "
            + $"Bind the class to another serializer, or add the item to Skip. {cause?.Message}".TrimEnd(),
            cause);
    }

    private bool AreEqualAsObjects(object source, object target)
    {
        try
        {
            return ObjectComparison.AreSame(source, target, Read);
        }
        catch (Exception) when (target is StoredPayload)
        {
            // A serializer can throw anything for bytes that it cannot read.
            return false;
        }
    }

    private object Read(StoredPayload stored) => stored.Deserialize(systems.Caller.Serialization);
}

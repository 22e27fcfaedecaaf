using System.Security.Cryptography.X509Certificates;

namespace ActorQuorum.Tls;

/// <summary>
/// Validates a certificate against a CA file in which every CA is a trust anchor (RFC 5280 §6.1), as in etcd. .NET alone
/// trusts only self-signed roots, so a cluster with an intermediate CA would have to trust all other CAs under the same root.
/// </summary>
internal static class TrustAnchors
{
    /// <summary>Like <see cref="X509Chain.Build"/>, but the chain may end at any CA in the policy's custom trust store.</summary>
    public static bool BuildToAnchor(this X509Chain chain, X509Certificate2 certificate)
    {
        if (chain.Build(certificate)) return true;

        // The peer can present a reissued certificate of a trusted CA (same subject and key). Remove it, because only the certificate in
        // the CA file counts.
        var policy = chain.ChainPolicy;
        var reissued = policy.ExtraStore.Where(each => policy.CustomTrustStore.Any(anchor => IsSameCa(anchor, each))).ToList();
        reissued.ForEach(policy.ExtraStore.Remove);
        if (reissued.Count > 0 && chain.Build(certificate)) return true;

        var ignoresTime = policy.VerificationFlags.HasFlag(X509VerificationFlags.IgnoreNotTimeValid);

        // A chain that ends at an intermediate CA is reported as partial. Accept it if every certificate up to a trusted CA is otherwise
        // valid.
        var tolerated = X509ChainStatusFlags.PartialChain | (ignoresTime ? X509ChainStatusFlags.NotTimeValid : 0);
        for (var i = 0; i < chain.ChainElements.Count; i++)
        {
            var element = chain.ChainElements[i];
            if (element.ChainElementStatus.Any(status => (status.Status & ~tolerated) != 0)) return false;

            // The chain has reached a trusted CA. Check that CA's validity dates here, because OpenSSL skips them for the last certificate
            // in a partial chain.
            if (i > 0 && IsAnchor(chain, element)) return ignoresTime || IsCurrent(element.Certificate);
        }

        return false;
    }

    /// <summary>
    /// Whether a built chain reaches a trusted CA: it contains a CA from the custom trust store, or .NET reports neither a partial chain
    /// nor an untrusted root. The chain can still be invalid.
    /// </summary>
    public static bool HasAnchor(this X509Chain chain) => chain.ChainElements.Any(element => IsAnchor(chain, element))
        || !chain.ChainStatus.Any(each => (each.Status & (X509ChainStatusFlags.PartialChain | X509ChainStatusFlags.UntrustedRoot)) != 0);

    private static bool IsAnchor(X509Chain chain, X509ChainElement element) =>
        chain.ChainPolicy.CustomTrustStore.Any(anchor => anchor.RawDataMemory.Span.SequenceEqual(element.Certificate.RawDataMemory.Span));

    private static bool IsCurrent(X509Certificate2 certificate)
    {
        var now = DateTime.UtcNow;
        return certificate.NotBefore.ToUniversalTime() <= now && now <= certificate.NotAfter.ToUniversalTime();
    }

    private static bool IsSameCa(X509Certificate2 one, X509Certificate2 other) =>
        one.Subject == other.Subject && one.GetPublicKey().AsSpan().SequenceEqual(other.GetPublicKey());
}

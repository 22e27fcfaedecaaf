using System.Security.Cryptography;
using Microsoft.AspNetCore.DataProtection;

namespace ActorQuorum.AspNetCore.DataProtection;

/// <summary>
/// A data protector that protects with the application's current name, but can also unprotect payloads (such as cookies) that were
/// protected with its former name. See <see cref="ApplicationName"/> for when the name changes.
/// </summary>
internal sealed class FallbackProtector(IPersistedDataProtector current, IPersistedDataProtector former) : IPersistedDataProtector
{
    public IDataProtector CreateProtector(string purpose) => new FallbackProtector(
        (IPersistedDataProtector)current.CreateProtector(purpose), (IPersistedDataProtector)former.CreateProtector(purpose));

    public byte[] Protect(byte[] plaintext) => current.Protect(plaintext);

    public byte[] Unprotect(byte[] protectedData) => DangerousUnprotect(protectedData, ignoreRevocationErrors: false, out _, out _);

    public byte[] DangerousUnprotect(byte[] protectedData, bool ignoreRevocationErrors, out bool requiresMigration, out bool wasRevoked)
    {
        try
        {
            return current.DangerousUnprotect(protectedData, ignoreRevocationErrors, out requiresMigration, out wasRevoked);
        }
        catch (CryptographicException)
        {
            requiresMigration = true;
            return former.DangerousUnprotect(protectedData, ignoreRevocationErrors, out _, out wasRevoked);
        }
    }
}
